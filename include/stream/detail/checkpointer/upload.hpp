// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "object_io.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Packs one epoch's changed groups into new objects, with the rest of mostly dead objects.
///
/// Invariant  the share is valid again once advance() has returned true.
/// Cost       an object is rewritten when less than half is live, so both the bytes written and the
///            bytes kept stay within twice the least possible. A turn packs a few objects.
class upload {
public:
    /// `share` is that of the last committed epoch; it must outlive the upload, as must `lost`.
    upload(manifest& share, std::set<object_name>& lost, checkpoint_snapshot<summary_bytes>&& state,
           const object_name& first, std::size_t object_bytes)
        : share_(share), lost_(lost), next_(first), object_bytes_(object_bytes) {
        for (const auto& each : state.groups) share.groups.at(each.first)[of_state].clear();
        for (const auto& each : state.summaries) share.groups.at(each.first)[of_summary].clear();
        const auto live = share.live_bytes();
        for (auto& [group, value] : state.groups)
            cut(std::move(value), share.groups.at(group)[of_state]);
        for (auto& [group, value] : state.summaries)
            cut(std::move(value), share.groups.at(group)[of_summary]);
        plan_compaction(live);
        for (auto& [name, each] : state.inputs)
            share.inputs[name] = {std::move(each.position), each.has_ended};
        share.watermark = state.watermark;
    }

    /// Returns whether all is stored.
    bool advance(object_io& io) {
        while (io.has_room()) {
            if (unpacked_ >= object_bytes_ || (unpacked_ != 0 && moving_.empty()))
                pack(io);
            else if (const auto name = take_first(wanted_))
                io.get(*name, share_.objects.at(*name));
            else
                break;
        }
        if (!io.is_idle()) return false;
        share_.forget_dead_objects();
        std::erase_if(lost_, [&](const auto& each) { return !share_.objects.contains(each); });
        return true;
    }
    void take(const object_io::fetched& object) {
        if (object.value) {
            for (extent* each : moving_.at(object.name)) {
                const auto part = bytes_of(*object.value).subspan(each->offset, each->size);
                const auto copy = std::make_shared<const byte_string>(part.begin(), part.end());
                add({each, *copy, copy});
            }
        } else {
            lost_.insert(object.name);
        }
        moving_.erase(object.name);
    }

private:
    struct piece {
        extent* place;
        std::span<const std::byte> content;
        std::shared_ptr<const byte_string> owner;
    };

    void add(piece next) {
        unpacked_ += next.content.size();
        pieces_.push_back(std::move(next));
    }
    void cut(byte_string value, std::vector<extent>& extents) {
        const auto owner = std::make_shared<const byte_string>(std::move(value));
        std::span<const std::byte> rest = *owner;
        extents.resize((rest.size() + object_bytes_ - 1) / object_bytes_);
        for (extent& each : extents) {
            const std::size_t size = (std::min)(rest.size(), object_bytes_);
            add({&each, rest.first(size), owner});
            rest = rest.subspan(size);
        }
    }
    // After a rescale many objects are mostly others', so an epoch moves only a share of them.
    void plan_compaction(const std::map<object_name, std::uint64_t>& live) {
        std::uint64_t moved = 0;
        for (const auto& [name, size] : live) {
            if (moved >= 2 * unpacked_ + object_bytes_) break;
            if (2 * size >= share_.objects.at(name).size || lost_.contains(name)) continue;
            moved += size;
            moving_.try_emplace(name);
            wanted_.push_back(name);
        }
        manifest::for_each_extent(share_, [&](auto, extent& each) {
            const auto at = moving_.find(each.object);
            if (at != moving_.end() && each.size != 0) at->second.push_back(&each);
        });
    }
    void pack(object_io& io) {
        std::string value;
        value.reserve((std::min)(unpacked_, object_bytes_));
        for (; !pieces_.empty(); pieces_.pop_front()) {
            const auto content = pieces_.front().content;
            if (!value.empty() && value.size() + content.size() > object_bytes_) break;
            *pieces_.front().place = {next_, static_cast<std::uint32_t>(value.size()),
                                      static_cast<std::uint32_t>(content.size())};
            value.append(reinterpret_cast<const char*>(content.data()), content.size());
        }
        unpacked_ -= value.size();
        share_.objects[next_] = io.put(next_, std::move(value));
        ++next_.part;
    }

    manifest& share_;
    std::set<object_name>& lost_;
    object_name next_;
    std::size_t object_bytes_;
    std::deque<piece> pieces_;
    std::size_t unpacked_ = 0;                           ///< their bytes
    std::map<object_name, std::vector<extent*>> moving_; ///< live extents, until they are read
    std::deque<object_name> wanted_;
};

} // namespace joinery::stream::detail::checkpointing
