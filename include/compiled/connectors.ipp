// SPDX-License-Identifier: Apache-2.0
// The reader of extras::logs, and the formats access_log and csv. Needs no other archive, nor zlib.
#pragma once

#include "../extras/detail/connectors/formats/access_log_format.ipp"
#include "../extras/detail/connectors/formats/csv_format.ipp"
#include "../extras/detail/connectors/logs/log_partitions.ipp"
