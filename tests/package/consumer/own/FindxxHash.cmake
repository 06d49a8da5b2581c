# SPDX-License-Identifier: Apache-2.0
message(FATAL_ERROR "Joinery reads the application's own module for xxHash")
