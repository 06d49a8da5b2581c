// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "redis_socket.hpp"

#include <hiredis/hiredis.h>

#include <cstdlib>
#include <fstream>
#include <initializer_list>

namespace joinery::extras::detail {

/// Appends one word of a command, which consists of two parts.
inline void redis_word(std::string& out, std::string_view first, std::string_view second = {}) {
    out.append("$").append(std::to_string(first.size() + second.size())).append("\r\n");
    out.append(first).append(second).append("\r\n");
}
/// A command, of which `more` words are still to be appended.
inline std::string redis_command(std::initializer_list<std::string_view> words,
                                 std::size_t more = 0) {
    std::string out;
    out.reserve(128);
    out.append("*").append(std::to_string(words.size() + more)).append("\r\n");
    for (const std::string_view each : words) redis_word(out, each);
    return out;
}

struct redis_reply {
    int type = REDIS_REPLY_NIL;
    long long number = 0;
    std::string text = {};
    std::vector<redis_reply> elements = {};

    bool is_error() const { return type == REDIS_REPLY_ERROR; }
    /// The first word of an error, or nothing.
    std::string_view code() const {
        return is_error() ? std::string_view(text).substr(0, text.find(' ')) : std::string_view();
    }
    /// The text of an error, without the arguments that it may quote.
    std::string reason() const {
        return text.substr(0, (std::min)(text.find(", with args"), std::size_t{200}));
    }
    /// What to throw if this is an error that no retry can fix.
    std::optional<storage::store_error> lasting_error() const {
        using enum storage::store_error::cause;
        if (!is_error()) return std::nullopt;
        const auto is = [&](auto... starts) { return (text.starts_with(starts) || ...); };
        if (is("NOPERM", "NOAUTH", "ERR The user executing the script", "ERR ACL failure"))
            return redis_denied(reason());
        if (is("WRONGTYPE")) return storage::store_error(corrupt, "redis: " + reason());
        if (is("MOVED", "ASK", "CROSSSLOT"))
            return storage::store_error(unsupported, "redis: set the option cluster: " + reason());
        if (is("ERR unknown command", "ERR No such master", "ERR This instance has cluster"))
            return storage::store_error(unsupported, "redis: " + reason());
        if (is("ERR Error compiling script") ||
            text.find("Wrong number of args calling") != std::string::npos)
            return storage::store_error(unsupported, "redis: needs Redis 7 or newer: " + reason());
        return std::nullopt;
    }
    const redis_reply& at(std::size_t index) const {
        if (index < elements.size()) return elements[index];
        throw redis_failure(is_error() ? text.substr(0, 200) : "a reply has too few elements");
    }
    /// The value in a list of names and values.
    std::string field(std::string_view name) const {
        for (std::size_t i = 0; i + 1 < elements.size(); i += 2)
            if (elements[i].text == name) return elements[i + 1].text;
        return {};
    }
};

/// Replies out of bytes, by hiredis. Its own objects would reserve what an array announces.
class redis_reader {
public:
    static constexpr std::size_t max_size = std::size_t{64} << 20U;
    static constexpr int max_depth = 6;

    redis_reader() {
        // The sizes have other types from hiredis 1.0 on.
        makers_.createString = [](const redisReadTask* task, char* text, auto size) {
            return add(task, 0, {text, size});
        };
        makers_.createArray = [](const redisReadTask* task, auto) { return add(task, 0, {}); };
        makers_.createInteger = [](const redisReadTask* task, long long number) {
            return add(task, number, {});
        };
        makers_.createNil = [](const redisReadTask* task) { return add(task, 0, {}, true); };
        makers_.freeObject = [](void*) {};
        reader_.reset(redisReaderCreateWithFunctions(&makers_));
        if (!reader_) throw std::bad_alloc();
        reader_->privdata = this;
    }
    redis_reader(const redis_reader&) = delete;
    redis_reader& operator=(const redis_reader&) = delete;

    void feed(std::string_view bytes) {
        size_ += bytes.size();
        if (size_ > max_size || redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != 0)
            throw redis_failure("a reply is too large");
    }
    std::optional<redis_reply> next() {
        void* whole = nullptr;
        if (redisReaderGetReply(reader_.get(), &whole) != REDIS_OK)
            throw redis_failure(reader_->err == REDIS_ERR_OOM ? "a reply is too large or too deep"
                                                              : reader_->errstr);
        if (whole == nullptr) return std::nullopt;
        size_ = 0;
        return std::exchange(root_, {});
    }

private:
    // An array grows only after its last element is whole, so the pointers of hiredis stay valid.
    static void* add(const redisReadTask* task, long long number, std::string_view text,
                     bool is_nil = false) noexcept try {
        redis_reader& self = *static_cast<redis_reader*>(task->privdata);
        int depth = 0;
        for (const redisReadTask* up = task; up != nullptr; up = up->parent) ++depth;
        self.size_ += 2 * sizeof(redis_reply);
        if (depth > max_depth || self.size_ > max_size) return nullptr;
        redis_reply& made =
            depth == 1 ? self.root_
                       : static_cast<redis_reply*>(task->parent->obj)->elements.emplace_back();
        made = {is_nil ? REDIS_REPLY_NIL : task->type, number, std::string(text)};
        return &made;
    } catch (const std::bad_alloc&) {
        return nullptr;
    }

    redisReplyObjectFunctions makers_{};
    std::unique_ptr<redisReader, void (*)(redisReader*)> reader_{nullptr, redisReaderFree};
    redis_reply root_;
    std::size_t size_ = 0;
};

/// A connection that has logged in. Throws redis_failure, and store_error if it is denied.
class redis_connection {
public:
    redis_connection(const std::string& address, const redis_login& login,
                     const std::optional<redis_tls>& tls, redis_time end)
        : socket_(address, tls, end) {
        if (login.password_file.empty() && login.password_variable.empty() && login.user.empty())
            return;
        const std::string user = login.user.empty() ? "default" : login.user;
        const redis_reply reply = ask(redis_command({"AUTH", user, password(login)}), end);
        // The text of an error may quote the command.
        if (reply.code() == "WRONGPASS")
            throw redis_denied(address + " refuses the password of the user " + user);
        if (reply.is_error()) throw redis_failure("the server cannot take a login");
    }

    void send(std::string_view commands, std::size_t count, const transfer_deadline& end) {
        awaited_ += count;
        socket_.send(commands, end);
    }
    /// Nothing if the next reply is not whole by `end`.
    std::optional<redis_reply> receive(const transfer_deadline& end) {
        for (;;) {
            if (std::optional<redis_reply> reply = reader_.next()) {
                --awaited_;
                return reply;
            }
            const std::string_view bytes = socket_.receive(end);
            if (bytes.empty()) return std::nullopt;
            reader_.feed(bytes);
        }
    }
    redis_reply ask(std::string_view command, redis_time end) {
        send(command, 1, end);
        std::optional<redis_reply> reply = receive(end);
        if (!reply) throw redis_failure("timed out");
        if (reply->code() == "NOAUTH")
            throw redis_denied("the server wants a password: set login.password_file");
        return std::move(*reply);
    }
    /// False if a late reply would answer the next command, or if the server has hung up.
    bool is_usable(bool was_idle) const {
        return awaited_ == 0 && !(was_idle && socket_.has_input());
    }

private:
    static std::string password(const redis_login& login) {
        if (login.password_file.empty()) {
            if (login.password_variable.empty()) return {};
            // NOLINTNEXTLINE(concurrency-mt-unsafe): the library never changes the environment
            if (const char* value = std::getenv(login.password_variable.c_str())) return value;
            throw redis_denied("the environment has no " + login.password_variable);
        }
        const auto line = first_line_of(login.password_file);
        if (line) return *line;
        throw redis_denied("cannot read a password from " + login.password_file + ": " +
                           std::string(line.error()));
    }

    redis_socket socket_;
    redis_reader reader_;
    std::size_t awaited_ = 0;
};

} // namespace joinery::extras::detail
