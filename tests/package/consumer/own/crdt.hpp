// SPDX-License-Identifier: Apache-2.0
#pragma once
namespace app {
inline constexpr int own_crdt = 1;
}
