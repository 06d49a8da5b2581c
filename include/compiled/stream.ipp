// SPDX-License-Identifier: Apache-2.0
// The core of stream::worker. Needs gossip.ipp.
#pragma once
