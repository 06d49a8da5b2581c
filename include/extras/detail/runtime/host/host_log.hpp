// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../log_record.hpp"
#include "stderr_writer.hpp"

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <iostream>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#ifdef __GLIBCXX__
#include <ext/stdio_filebuf.h>
#endif

namespace joinery::extras::detail {

/// The text of the exception that is being handled.
inline std::string thrown_text() try { throw; } catch (const std::exception& thrown) {
    return thrown.what();
} catch (...) {
    return "an unknown exception";
}

/// The log of a host: the program's logger, or lines on stderr. Any thread may write to it.
class host_log {
public:
    explicit host_log(std::function<void(const log_record&)> logger) : logger_(std::move(logger)) {}

    void configure(const std::string& name, log_format format) {
        const std::lock_guard held(guard_);
        name_ = name;
        format_ = format;
    }

    void write(log_level level, std::string_view event, std::string message) const {
        const std::lock_guard held(guard_);
        const log_record record = record_of(level, event, std::move(message));
        if (!logger_) return print(record);
        try {
            logger_(record);
        } catch (...) {
            print(record);
            print(record_of(log_level::error, "callback_failed",
                            "the logger has thrown: " + thrown_text()));
        }
    }
    void warn(std::string_view event, std::string message) const {
        write(log_level::warning, event, std::move(message));
    }
    /// Logs a fatal error. It also goes to stderr, since a logger may never flush it.
    void fatal(const std::string& program, std::string message) const {
        const std::lock_guard held(guard_);
        log_record record = record_of(log_level::error, "fatal", std::move(message));
        if (format_ == log_format::brief) record.name = program;
        std::cout.flush(); // this line comes last
        print(record);
        stderr_.flush(std::chrono::seconds(5));
    }
    /// Waits briefly for stderr before control returns to the program, which may exit.
    void flush() const { stderr_.flush(std::chrono::milliseconds(100)); }
    std::uint64_t dropped() const { return stderr_.dropped(); }

private:
    /// Whether the program has given std::cerr a buffer of its own.
    static bool is_redirected() {
#ifdef __GLIBCXX__ // sync_with_stdio(false) replaces the buffer too
        if (auto* file = dynamic_cast<__gnu_cxx::stdio_filebuf<char>*>(std::cerr.rdbuf()))
            return file->fd() != STDERR_FILENO;
#endif
        return std::cerr.rdbuf() != first_buffer_;
    }
    void print(const log_record& record) const {
        std::string text = to_line(record, format_) + "\n";
        if (is_redirected()) {
            std::cerr << text;
            return;
        }
        const std::uint64_t lost = dropped() - reported_;
        if (lost != 0) {
            const std::string gap = "stderr has not taken " + std::to_string(lost) + " lines";
            text =
                to_line(record_of(log_level::warning, "log_dropped", gap), format_) + "\n" + text;
        }
        if (stderr_.push(std::move(text))) reported_ += lost;
    }
    log_record record_of(log_level level, std::string_view event, std::string message) const {
        return {std::chrono::system_clock::now(), level, name_, std::string(event),
                std::move(message)};
    }

    static inline const std::streambuf* const first_buffer_ = [] {
        const std::ios_base::Init streams; // this may run before <iostream> has made them
        return std::cerr.rdbuf();
    }();

    mutable std::recursive_mutex guard_;
    std::function<void(const log_record&)> logger_;
    std::string name_;
    log_format format_ = log_format::brief;
    mutable stderr_writer stderr_;
    mutable std::uint64_t reported_ = 0; ///< dropped lines that were already reported
};

} // namespace joinery::extras::detail
