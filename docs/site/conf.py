# SPDX-License-Identifier: Apache-2.0
"""How Sphinx writes the site; scripts/docs calls it on what pages.py has gathered."""
import pathlib
import re

here = pathlib.Path(__file__).resolve().parent
header = (here.parent.parent / "include/joinery_version.hpp").read_text()

project = "Joinery"
version = release = ".".join(re.findall(r"#define JOINERY_VERSION_[A-Z]+ (\d+)", header))
extensions = ["myst_parser"]
root_doc = "README"
highlight_language = "text"

# The anchors that GitHub gives to headings.
myst_heading_anchors = 4
suppress_warnings = ["myst.header", "misc.highlighting_failure"]

html_theme = "furo"
html_title = f"Joinery {version}"
html_static_path = [str(here / "site.css")]
html_css_files = ["site.css"]
html_copy_source = html_show_sphinx = html_show_copyright = False
