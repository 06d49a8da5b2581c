# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import"
"""The Conan 2 recipe. It packages what `cmake --install` installs."""

import re
from pathlib import Path

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy


class Joinery(ConanFile):  # type: ignore[misc]  # Conan has no type annotations
    name = "joinery"
    description = "CRDTs, Merkle anti-entropy and a gossip engine for any network"
    license = "Apache-2.0"
    topics = ("crdt", "gossip", "merkle-tree", "stream-processing", "header-only")

    package_type = "header-library"
    settings = ("os", "arch", "compiler", "build_type")
    options = {"system_libraries": [True, False]}
    default_options = {"system_libraries": False}
    options_description = {"system_libraries": "Use the system's Boost, cereal and xxHash"}

    exports_sources = (
        "CMakeLists.txt",
        "LICENSE",
        "cmake/*",
        "include/*",
        "!include/joinery/*",  # symbolic links
        "scripts/joinery-gdb.py",
    )
    no_copy_source = True
    test_package_folder = "tests/package/conan"

    def set_version(self) -> None:
        header = Path(self.recipe_folder, "include/joinery_version.hpp").read_text()
        self.version = ".".join(re.findall(r"#define JOINERY_VERSION_[A-Z]+ (\d+)", header))

    def requirements(self) -> None:
        # Conan replaces the dictionary of options with an object.
        if not self.options.system_libraries:  # type: ignore[attr-defined]
            self.requires("boost/[>=1.74 <2]")
            self.requires("cereal/[>=1.3.2 <2]")
            self.requires("xxhash/[>=0.8.1 <1]")

    def validate(self) -> None:
        check_min_cppstd(self, 23)

    def layout(self) -> None:
        cmake_layout(self)

    def package_id(self) -> None:
        self.info.clear()

    def generate(self) -> None:
        CMakeDeps(self).generate()
        CMakeToolchain(self).generate()

    def build(self) -> None:
        CMake(self).configure({"JOINERY_TESTS": "OFF", "JOINERY_EXAMPLES": "OFF"})

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder, "licenses"))

    def package_info(self) -> None:
        # Consumers read Joinery's own CMake package. A generated one could neither build
        # joinery::compiled with their flags nor find the libraries of the adapters.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["share/cmake/joinery"]
        self.cpp_info.bindirs = []
        self.cpp_info.libdirs = []
