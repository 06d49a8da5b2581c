# SPDX-License-Identifier: Apache-2.0
"""The test package, which `conan create` builds and runs."""

from pathlib import Path

from conan import ConanFile
from conan.tools.build import can_run
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout


class Consumer(ConanFile):
    settings = ("os", "arch", "compiler", "build_type")

    def requirements(self) -> None:
        self.requires(self.tested_reference_str)

    def layout(self) -> None:
        cmake_layout(self, build_folder="../../../build/conan-test")

    def generate(self) -> None:
        CMakeDeps(self).generate()
        toolchain = CMakeToolchain(self)
        toolchain.user_presets_path = False  # it would be written into the source tree
        toolchain.generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure({"VERSION": self.dependencies["joinery"].ref.version})
        cmake.build()

    def test(self) -> None:
        if can_run(self):
            program = Path(self.build_folder, self.cpp.build.bindir, "counter")
            self.run(f'"{program}"', env="conanrun")
