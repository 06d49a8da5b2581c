// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Assembles the groups of a share from their objects. It asks for a lost object again and again,
/// since an operator may put it back.
class download {
public:
    /// Both must outlive it.
    download(const manifest& share, checkpoint_restore<summary_bytes>& into) : share_(share) {
        for (const auto& [group, both] : share.groups) {
            locate(both[of_state], into.groups[group]);
            locate(both[of_summary], into.summaries[group]);
        }
        for (const auto& each : pieces_) wanted_.push_back(each.first);
    }

    bool is_complete() const { return pieces_.empty(); }

    void advance(object_io& io) {
        for (; !wanted_.empty() && io.has_room(); wanted_.pop_front())
            io.get(wanted_.front(), share_.objects.at(wanted_.front()));
    }
    void on_object(const object_io::fetched& object) {
        if (!object.value) return wanted_.push_back(object.name);
        for (const piece& each : pieces_.at(object.name)) {
            const auto source = bytes_of(*object.value).subspan(each.from.offset, each.from.size);
            byte_string& target = *each.target;
            target.reserve(each.total);
            if (target.size() <= each.at) {
                target.resize(each.at);
                target.insert(target.end(), source.begin(), source.end());
            } else {
                std::ranges::copy(source, target.data() + each.at);
            }
        }
        pieces_.erase(object.name);
    }

private:
    struct piece {
        extent from;
        byte_string* target;
        std::size_t at, total;
    };

    void locate(const std::vector<extent>& extents, byte_string& target) {
        std::size_t at = 0, total = 0;
        for (const extent& each : extents) total += each.size;
        for (const extent& each : extents) {
            pieces_[each.object].push_back({each, &target, at, total});
            at += each.size;
        }
    }

    const manifest& share_;
    std::map<object_name, std::vector<piece>> pieces_;
    std::deque<object_name> wanted_;
};

} // namespace joinery::stream::detail::checkpointing
