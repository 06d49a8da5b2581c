// SPDX-License-Identifier: Apache-2.0
#pragma once

// The short path, as kafka_source.hpp has one.
#include "kafka/kafka_sink.hpp"
