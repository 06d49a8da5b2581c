// SPDX-License-Identifier: Apache-2.0
// The cores of gossip::engine and gossip::replica.
#pragma once
