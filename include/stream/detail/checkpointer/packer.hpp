// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "manifest.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// A queue of bytes that become objects, in order. An extent is filled in when its bytes are
/// packed, and must stay in its place until then.
class packer {
public:
    struct object {
        std::string value;
        std::size_t smallest_extent = max_value;
    };

    explicit packer(std::size_t object_bytes) : object_bytes_(object_bytes) {}

    std::size_t size() const { return size_; }
    bool fills_object() const { return size_ >= object_bytes_; }

    void add(byte_string value, extent& place) {
        const auto owner = std::make_shared<const byte_string>(std::move(value));
        add({&place, *owner, owner});
    }
    /// Adds to the list as many extents as the value needs.
    void append(byte_string value, std::vector<extent>& extents) {
        const auto owner = std::make_shared<const byte_string>(std::move(value));
        std::span<const std::byte> rest = *owner;
        const std::size_t former = extents.size();
        extents.resize(former + (rest.size() + object_bytes_ - 1) / object_bytes_);
        for (extent& each : std::span(extents).subspan(former)) {
            const std::size_t size = (std::min)(rest.size(), object_bytes_);
            add({&each, rest.first(size), owner});
            rest = rest.subspan(size);
        }
    }

    object pack(const object_name& name) {
        object made;
        made.value.reserve((std::min)(size_, object_bytes_));
        for (; !pieces_.empty(); pieces_.pop_front()) {
            const auto content = pieces_.front().content;
            if (!made.value.empty() && made.value.size() + content.size() > object_bytes_) break;
            *pieces_.front().place = {name, static_cast<std::uint32_t>(made.value.size()),
                                      static_cast<std::uint32_t>(content.size())};
            made.value.append(reinterpret_cast<const char*>(content.data()), content.size());
            made.smallest_extent = (std::min)(made.smallest_extent, content.size());
        }
        size_ -= made.value.size();
        return made;
    }

private:
    struct piece {
        extent* place;
        std::span<const std::byte> content;
        std::shared_ptr<const byte_string> owner;
    };

    void add(piece next) {
        size_ += next.content.size();
        pieces_.push_back(std::move(next));
    }

    std::size_t object_bytes_;
    std::deque<piece> pieces_;
    std::size_t size_ = 0; ///< their bytes
};

} // namespace joinery::stream::detail::checkpointing
