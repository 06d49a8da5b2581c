// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/connectors/files/inflater.hpp"

#include <memory>
#include <new>
#include <span>
#include <string_view>
#include <zlib.h>

namespace joinery::extras::detail {

class zlib_inflater final : public inflater {
public:
    static std::unique_ptr<inflater> make() { return std::make_unique<zlib_inflater>(); }

    zlib_inflater() {
        if (::inflateInit2(&zip_, MAX_WBITS + 16) != Z_OK) throw std::bad_alloc();
    }
    ~zlib_inflater() override { ::inflateEnd(&zip_); }

    result unpack(std::span<char>& packed, std::span<char>& room) override {
        zip_.next_in = reinterpret_cast<Bytef*>(packed.data());
        zip_.avail_in = static_cast<uInt>(packed.size());
        zip_.next_out = reinterpret_cast<Bytef*>(room.data());
        zip_.avail_out = static_cast<uInt>(room.size());
        status_ = ::inflate(&zip_, Z_NO_FLUSH);
        packed = packed.last(zip_.avail_in);
        room = room.last(zip_.avail_out);
        if (status_ == Z_OK) return result::more;
        if (status_ == Z_MEM_ERROR) throw std::bad_alloc();
        if (status_ == Z_BUF_ERROR) return result::truncated;
        if (status_ != Z_STREAM_END) return result::damaged;
        ::inflateReset(&zip_);
        return result::member_ends;
    }
    std::string_view damage() const override {
        return zip_.msg != nullptr ? zip_.msg : ::zError(status_);
    }

private:
    ::z_stream zip_{};
    int status_ = Z_OK;
};

} // namespace joinery::extras::detail
