// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "../../detail/connectors/formats/csv_decimal.hpp"
#include "../../detail/connectors/formats/line_framing.hpp"
#include "../../detail/system/json_text.hpp"
#include "../../detail/system/text.hpp"

#include <cstddef>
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
    explicit json_framing(stream::notation notation) : notation_(notation) {}

    void parse(stream::message& record) override {
        record.notation = notation_;
        const std::string_view text = without_blanks(without_mark(record.bytes));
        if (!text.starts_with('{') || !text.ends_with('}')) {
            record.problem = why_no_object(text);
            return;
        }
        const simdjson::error_code error = read(text);
        if (error == simdjson::MEMALLOC) throw std::bad_alloc(); // not the fault of the record
        if (error == simdjson::SUCCESS && to_check_ > 0) check_fields();
        if (error == simdjson::SUCCESS)
            record.headers = fields_;
        else if (error == simdjson::DEPTH_ERROR)
            record.problem =
                "the JSON is nested more than 64 deep, or its nested names are too long";
        else if (error == simdjson::NUMBER_ERROR)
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
    static constexpr std::size_t most_depth = 64;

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

    error_code read(std::string_view text) {
        padded_.assign(text).append(simdjson::SIMDJSON_PADDING, ' ');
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
        return at_end ? simdjson::SUCCESS : simdjson::TRAILING_CONTENT;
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
        if (text.starts_with('"')) {
            if (auto error = from.get_string().get(text)) return error;
        } else if (text != "true" && text != "false") {
            double checked = 0;
            if (from.get_double().get(checked) != simdjson::SUCCESS) {
                problem_ = "invalid JSON: member " + json_string(name.substr(0, 60)) + " is " +
                           printable(text.substr(0, 60)) + ", which is no JSON number or string";
                return simdjson::NUMBER_ERROR;
            }
        }
        fields_.push_back({name, text});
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
    simdjson::ondemand::parser parser_;
    std::string padded_;
    std::vector<stream::header> fields_;
    std::deque<std::string> names_; ///< of nested members; they keep their places
    std::size_t names_used_ = 0;
    std::size_t name_budget_ = 0;
    std::size_t to_check_ = 100;
    std::string problem_;
};

} // namespace joinery::extras::detail
