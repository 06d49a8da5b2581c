// SPDX-License-Identifier: Apache-2.0
// Joinery compiles after the macros that Qt, X11 and windows.h leave behind.
// The standard library and Boost come first, since these do not compile after `min` and `None`.
#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <bitset>
#include <cassert>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cmath>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <exception>
#include <fcntl.h>
#include <filesystem>
#include <functional>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <new>
#include <numeric>
#include <optional>
#include <ranges>
#include <ratio>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <unistd.h>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>
#include <wmmintrin.h>

#include <boost/container/small_vector.hpp>
#include <boost/hana/accessors.hpp>
#include <boost/hana/adapt_struct.hpp>
#include <boost/hana/concept/struct.hpp>
#include <boost/hana/define_struct.hpp>
#include <boost/hana/pair.hpp>
#include <boost/hana/string.hpp>
#include <boost/hana/tuple.hpp>
#include <boost/hana/unpack.hpp>
#include <boost/intrusive/rbtree_algorithms.hpp>
#include <cereal/cereal.hpp>
#include <cereal/types/array.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/set.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/tuple.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/vector.hpp>
#include <wire/detail/cereal_json.hpp> // cereal's own does not compile alone

// Qt
#define slots
#define signals public
#define emit
#define foreach(variable, container) for (variable : container)
#define forever for (;;)

// X11
#define None 0L
#define Bool int
#define Status int
#define Success 0
#define True 1
#define False 0
#define Always 2
#define Above 0
#define Below 1
#define Complex 0
#define Unsorted 0

// windows.h
#define min(a, b) (((a) < (b)) ? (a) : (b))
#define max(a, b) (((a) > (b)) ? (a) : (b))
#define near
#define far
#define small char
#define interface struct
#define IN
#define OUT
#define OPTIONAL
#define ERROR 0

#include <coordination.hpp>
#include <crdt/json.hpp>
#include <crdt/list.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/print.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <joinery.hpp>
#include <shards.hpp>
#include <shards/stored_member.hpp>
#include <stream/aggregate.hpp>
#include <stream/outbox.hpp>

struct extremes {
    BOOST_HANA_DEFINE_STRUCT(extremes, (joinery::stream::min, low), (joinery::stream::max, high));
};

void send_row(joinery::stream::outbox<int>& output) { output.send(0, 1); }

int main() {}
