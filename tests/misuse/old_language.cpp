// SPDX-License-Identifier: Apache-2.0
#include <joinery.hpp>

int main() {}
