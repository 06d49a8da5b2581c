// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "backend.hpp"
#include "records.hpp"

#include <cassert>
#include <concepts>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::storage {

/// Owns a backend of any type, or none. It is a backend itself, so a wrapper that holds one wraps
/// them all.
///
/// Cost       one allocation; a virtual call for each batch.
/// Precondition of all calls but the conversion to bool: it is not empty.
class any_backend {
public:
    any_backend() = default;
    template <class Backend>
        requires(!std::same_as<Backend, any_backend> && backend<Backend>)
    any_backend(Backend its) : held_(std::make_unique<holder<Backend>>(std::move(its))) {}

    explicit operator bool() const { return held_ != nullptr; }

    std::vector<stored_record> read_all() { return held().read_all(); }
    std::vector<stored_record> salvage_all() { return held().salvage_all(); }
    std::vector<store_result> perform(std::span<const store_request> writes) {
        return held().perform(writes);
    }
    bool is_locked() const { return held().is_locked(); }
    bool syncs_names() const { return held().syncs_names(); }

    /// These four throw store_failure unless it holds a random_access_backend.
    std::vector<std::string> record_names() { return held().record_names(); }
    std::optional<stored_record> read_one(const std::string& name) { return held().read_one(name); }
    std::optional<stored_record> read_durable(const std::string& name) {
        return held().read_durable(name);
    }
    void release(const std::string& name) { held().release(name); }

private:
    struct calls {
        virtual ~calls() = default;
        virtual std::vector<stored_record> read_all() = 0;
        virtual std::vector<stored_record> salvage_all() = 0;
        virtual std::vector<store_result> perform(std::span<const store_request> writes) = 0;
        virtual bool is_locked() const = 0;
        virtual bool syncs_names() const = 0;
        virtual std::vector<std::string> record_names() = 0;
        virtual std::optional<stored_record> read_one(const std::string& name) = 0;
        virtual std::optional<stored_record> read_durable(const std::string& name) = 0;
        virtual void release(const std::string& name) = 0;
    };
    template <class Backend>
    struct holder final : calls {
        explicit holder(Backend&& given) : its(std::move(given)) {}
        std::vector<stored_record> read_all() override { return its.read_all(); }
        std::vector<stored_record> salvage_all() override {
            if constexpr (requires { its.salvage_all(); })
                return its.salvage_all();
            else
                return its.read_all();
        }
        std::vector<store_result> perform(std::span<const store_request> writes) override {
            return its.perform(writes);
        }
        bool is_locked() const override {
            if constexpr (requires { its.is_locked(); }) return its.is_locked();
            return true;
        }
        bool syncs_names() const override {
            if constexpr (requires { its.syncs_names(); }) return its.syncs_names();
            return true;
        }
        std::vector<std::string> record_names() override {
            if constexpr (random_access_backend<Backend>) return its.record_names();
            refuse_random_access();
        }
        std::optional<stored_record> read_one([[maybe_unused]] const std::string& name) override {
            if constexpr (random_access_backend<Backend>) return its.read_one(name);
            refuse_random_access();
        }
        std::optional<stored_record> read_durable(const std::string& name) override {
            if constexpr (requires { its.read_durable(name); }) return its.read_durable(name);
            return read_one(name);
        }
        void release([[maybe_unused]] const std::string& name) override {
            if constexpr (random_access_backend<Backend>) return its.release(name);
            refuse_random_access();
        }
        Backend its;
    };

    [[noreturn]] static void refuse_random_access() {
        throw store_failure("this backend cannot read single records; use a storage::file_backend");
    }

    calls& held() const {
        assert(held_ != nullptr);
        return *held_;
    }

    std::unique_ptr<calls> held_;
};

static_assert(random_access_backend<any_backend>);

} // namespace joinery::storage
