// SPDX-License-Identifier: Apache-2.0
// The core of extras::host. Needs Asio and gossip.ipp.
#pragma once
