// SPDX-License-Identifier: Apache-2.0
// The host's log reads std::cerr before main. No other unit or library has made the streams.
#include <extras/detail/runtime/host/host_log.hpp>

int main() { return 0; }
