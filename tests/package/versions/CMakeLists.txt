# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
project(versions LANGUAGES NONE)
find_package(joinery ${WANTED} CONFIG REQUIRED)
message(STATUS "joinery ${joinery_VERSION}")
