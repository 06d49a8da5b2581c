// SPDX-License-Identifier: Apache-2.0
// A global object may update and sync in its destructor, after later statics are destroyed.
#include <crdt/g_map.hpp>
#include <gossip/sync.hpp>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>

namespace at_exit_test {

using namespace joinery;

/// The greatest number so far. The program fails if one is compared after its end.
struct peak {
    static constexpr std::string_view schema_name = "peak";
    std::uint64_t value = 0;
    volatile bool is_alive = true;

    peak() = default;
    explicit peak(std::uint64_t given) : value(given) {}
    peak(const peak&) = default;
    peak& operator=(const peak&) = default;
    ~peak() { is_alive = false; }

    bool merge(const peak& other) {
        return std::exchange(value, std::max(value, other.value)) < other.value;
    }
    void write(wire::writer& out) const { out.varint(value); }
    void read(wire::reader& in) { value = in.varint(); }
    bool operator==(const peak& other) const {
        if (!is_alive || !other.is_alive) std::_Exit(1);
        return value == other.value;
    }
};

class app {
public:
    // NOLINTNEXTLINE(bugprone-exception-escape): that fails the test too
    ~app() { work(); }

    void work() {
        const peak next(++count_);
        peaks_.update({1}, 0, [&](peak& known, auto) { return known.merge(next), next; });
        local_.merge(next);
        gossip::sync_session session(local_, 1);
        while (const auto request = session.request()) session.receive(server_.answer(*request));
        if (server_.state() != next) std::_Exit(2);
    }

private:
    std::uint64_t count_ = 0;
    crdt::g_map<int, peak> peaks_;
    gossip::document<peak> local_, server_;
};

app the_app;

} // namespace at_exit_test

int main() { at_exit_test::the_app.work(); }
