// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "../../detail/connectors/formats/csv_decimal.hpp"
#include "../../detail/connectors/formats/line_framing.hpp"
#include "../../detail/system/byte_scan.hpp"
#include "../../detail/system/json_text.hpp"
#include "../../detail/system/text.hpp"
#include "json_repair.hpp"

#include <bit>
#include <cstddef>
#include <cstring>
#include <deque>
#include <new>
#include <set>
#include <simdjson.h>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// One JSON object as fields. simdjson's On Demand interface keeps numbers as they are written,
/// and checks only what is visited, so every value is visited.
class json_framing : public line_framing {
public:
    explicit json_framing(stream::notation notation,
                          stream::job_rules rules = stream::detail::newest_rules)
        : notation_(notation),
          is_lenient_(rules >= stream::job_rules::v0_5),
          guesses_escapes_(rules < stream::job_rules::v1_0) {}

    void parse(stream::message& record) override {
        record.notation = notation_;
        const std::string_view text = without_blanks(without_mark(record.bytes));
        if (!text.starts_with('{') || !text.ends_with('}')) {
            record.problem = why_no_object(text);
            return;
        }
        const error_code error = read_same_layout(text) ? simdjson::SUCCESS : read_or_repair(text);
        if (error == simdjson::MEMALLOC) throw std::bad_alloc(); // not the fault of the record
        if (error == simdjson::SUCCESS && to_check_ > 0) check_fields();
        if (error == simdjson::SUCCESS)
            record.headers = fields_;
        else if (error == simdjson::DEPTH_ERROR)
            record.problem =
                "the JSON is nested more than 64 deep, or its nested names are too long";
        else if (error == described_error)
            record.problem = problem_;
        else if (error == simdjson::TRAILING_CONTENT)
            record.problem = "more text follows the JSON object";
        else
            record.problem = problem_ =
                std::string("invalid JSON: ") + simdjson::error_message(error);
    }

private:
    using error_code = simdjson::error_code;
    using value = simdjson::ondemand::value;
    using scan = basic_byte_scan<32>;
    static constexpr std::size_t most_depth = 64;
    static constexpr error_code described_error = simdjson::NUMBER_ERROR; ///< by problem_

    static const char* why_no_object(std::string_view text) {
        if (text.starts_with('[')) return "a JSON array, but each line must be one object";
        if (text.ends_with("},")) return "a comma follows the JSON object, as in an array";
        if (text.starts_with('{')) return "the JSON object does not end where its line ends";
        return "does not begin with {, but each line must be one whole JSON object";
    }

    /// Looks for what is ambiguous in the first objects only, so that the others cost nothing.
    [[gnu::noinline]] void check_fields() {
        --to_check_;
        std::set<std::string_view> seen;
        for (const auto& [name, text] : fields_) {
            const bool is_repeated = !seen.insert(name).second;
            if (!is_repeated && shown_mark(text) != ',') continue;
            to_check_ = 0;
            return warn("member " + json_string(name.substr(0, 60)) +
                        (is_repeated ? " occurs twice, and the first counts; r.headers has both"
                                     : " has a decimal comma, but 1.234 is read as a fraction "
                                       "unless number() gets stream::decimal_mark::comma"));
        }
    }

    /// Most lines differ only in their values from the last one that simdjson read, and so have its
    /// names. Returns false for other lines, and for values with escapes.
    [[gnu::flatten]] bool read_same_layout(std::string_view text) {
        if (!has_layout_ || text.size() < scan::width) return false;
        if (++misses_ > 8 && misses_ % 16 != 0) return false; // the file has no common layout
        const char* at = text.data();
        const char* const brace = &text.back();
        stream::header* field = fields_.data();
        for (const std::string_view gap : gaps_) {
            if (brace - at < std::ssize(gap) || !is_at(at, gap)) return false;
            at += gap.size();
            const bool is_string = *at == '"';
            const char* const end = is_string ? end_of_string(++at, brace) : end_of_word(at, brace);
            if (end == nullptr) return false;
            (field++)->value = {at, end};
            at = is_string ? end + 1 : end;
        }
        if (std::string_view(at, brace + 1) != tail_) return false;
        misses_ = 0;
        return true;
    }
    /// A gap is too short to pay for a call of memcmp.
    static bool is_at(const char* at, std::string_view gap) {
        if (gap.size() < 4) return std::string_view(at, gap.size()) == gap;
        const auto differs = [&](std::size_t i) { return std::memcmp(at + i, &gap[i], 4) != 0; };
        for (std::size_t i = 0; i + 4 < gap.size(); i += 4)
            if (differs(i)) return false;
        return !differs(gap.size() - 4);
    }
    static const char* end_of_string(const char* start, const char* brace) {
        const char* const last = brace + 1 - scan::width;
        bool is_ascii = true;
        for (const char* at = start; at < brace;) {
            const char* const from = at < last ? at : last;
            const scan bytes(from);
            is_ascii = is_ascii && bytes.non_ascii() == 0;
            if (const auto found = bytes.control_or('"', '\\') >> (at - from)) {
                at += std::countr_zero(found);
                const std::string_view text(start, at);
                return *at == '"' && (is_ascii || simdjson::validate_utf8(text)) ? at : nullptr;
            }
            at = from + scan::width;
        }
        return nullptr;
    }
    /// A boolean, or a number without an exponent that surely fits a double.
    static const char* end_of_word(const char* at, const char* brace) {
        const auto take_digits = [&](const char* from, std::ptrdiff_t most) {
            for (at = from; stream::detail::is_digit(*at);) ++at; // the brace stops it
            return at != from && at - from <= most;
        };
        if (*at == 't') return std::string_view(at, brace).starts_with("true") ? at + 4 : nullptr;
        if (*at == 'f') return std::string_view(at, brace).starts_with("false") ? at + 5 : nullptr;
        if (*at == '-') ++at;
        if (!take_digits(at, *at == '0' ? 1 : 40)) return nullptr;
        return *at != '.' || take_digits(at + 1, 40) ? at : nullptr;
    }

    error_code read(std::string_view text) {
        has_layout_ = false;
        gaps_.clear();
        padded_.assign(text).append(simdjson::SIMDJSON_PADDING, ' ');
        tail_ = {padded_.data(), text.size()};
        fields_.clear();
        names_used_ = 0;
        name_budget_ = 65536 + 16 * text.size();
        simdjson::ondemand::document document;
        simdjson::ondemand::object root;
        if (auto error = parser_.iterate(padded_.data(), text.size(), padded_.size()).get(document))
            return error;
        if (auto error = document.get_object().get(root)) return error;
        if (auto error = read_object(root, {}, 0)) return error;
        const bool at_end = document.current_location().error() == simdjson::OUT_OF_BOUNDS;
        has_layout_ = at_end && name_budget_ >= 16 * text.size(); // enough for a shorter line too
        return at_end ? simdjson::SUCCESS : simdjson::TRAILING_CONTENT;
    }

    [[gnu::noinline]] error_code read_or_repair(std::string_view text) {
        const error_code error = read(text);
        const bool in_string =
            error == simdjson::STRING_ERROR || error == simdjson::UNESCAPED_CHARS;
        if (!in_string || !is_lenient_) return error;
        if (const std::string_view escape = unknown_escape(text);
            !escape.empty() && !guesses_escapes_) {
            problem_ = "invalid JSON: a string has the unknown escape " + printable(escape) +
                       "; its writer must escape each backslash";
            return described_error;
        }
        if (!has_warned_of_escapes_ && has_doubtful_escape(text)) {
            has_warned_of_escapes_ = true;
            warn(R"(a string has an unknown escape, so a \n or \t in it may be literal text, )"
                 "but is read as an escape: the writer should escape backslashes");
        }
        return read(with_repaired_strings(text));
    }

    error_code read_object(simdjson::ondemand::object& object, std::string_view path,
                           std::size_t depth) {
        for (auto member : object) {
            std::string_view key;
            value inner;
            if (auto error = member.unescaped_key().get(key)) return error;
            if (auto error = member.value().get(inner)) return error;
            if (depth > 0 && !join(path, key)) return simdjson::DEPTH_ERROR;
            if (auto error = read_value(inner, key, depth + 1)) return error;
        }
        return simdjson::SUCCESS;
    }

    error_code read_array(simdjson::ondemand::array& array, std::string_view path,
                          std::size_t depth) {
        std::size_t index = 0;
        for (auto element : array) {
            const std::string digits = std::to_string(index++);
            std::string_view key = digits;
            value inner;
            if (auto error = element.get(inner)) return error;
            if (!join(path, key)) return simdjson::DEPTH_ERROR;
            if (auto error = read_value(inner, key, depth + 1)) return error;
        }
        return simdjson::SUCCESS;
    }

    error_code read_value(value& from, std::string_view name, std::size_t depth) {
        if (depth > most_depth) return simdjson::DEPTH_ERROR;
        std::string_view text = without_blanks(from.raw_json_token());
        if (text.starts_with('{')) {
            simdjson::ondemand::object object;
            if (auto error = from.get_object().get(object)) return error;
            return read_object(object, name, depth);
        }
        if (text.starts_with('[')) {
            simdjson::ondemand::array array;
            if (auto error = from.get_array().get(array)) return error;
            return read_array(array, name, depth);
        }
        if (text == "null") return simdjson::SUCCESS;
        const std::string_view token = text;
        if (text.starts_with('"')) {
            if (auto error = from.get_string().get(text)) return error;
        } else if (text != "true" && text != "false") {
            double checked = 0;
            if (from.get_double().get(checked) != simdjson::SUCCESS &&
                !(is_lenient_ && is_loose_number(text))) {
                problem_ = "invalid JSON: member " + json_string(name.substr(0, 60)) + " is " +
                           printable(text.substr(0, 60)) + ", which is no JSON number or string";
                return described_error;
            }
        }
        gaps_.emplace_back(tail_.data(), token.data());
        tail_.remove_prefix(gaps_.back().size() + token.size());
        fields_.emplace_back() = {name, text};
        return simdjson::SUCCESS;
    }

    /// Makes `key` path.key, unless a long path over many members would take too much memory.
    bool join(std::string_view path, std::string_view& key) {
        const std::size_t size = path.size() + 1 + key.size();
        if (size > name_budget_) return false;
        name_budget_ -= size;
        if (names_used_ == names_.size()) names_.emplace_back();
        std::string& name = names_[names_used_++];
        if (name.capacity() > 256) std::string().swap(name);
        key = name.assign(path).append(1, '.').append(key);
        return true;
    }

    stream::notation notation_;
    bool is_lenient_;
    bool guesses_escapes_;
    bool has_warned_of_escapes_ = false;
    simdjson::ondemand::parser parser_;
    std::string padded_;
    std::vector<stream::header> fields_;
    std::vector<std::string_view> gaps_; ///< the text of `padded_` before the value of each field
    std::string_view tail_;              ///< and behind the last
    bool has_layout_ = false;
    std::size_t misses_ = 0;
    std::deque<std::string> names_; ///< of nested members; they keep their places
    std::size_t names_used_ = 0;
    std::size_t name_budget_ = 0;
    std::size_t to_check_ = 100;
    std::string problem_;
};

} // namespace joinery::extras::detail
