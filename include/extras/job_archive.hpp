// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value.hpp"
#include "../stream/archive_request.hpp"
#include "detail/runtime/jobs/sink_thread.ipp" // a program with its own loop links no host
#include "detail/stores/archive_objects.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras {

/// For worker_options::archive: keeps the checkpoints of the job of this name in a store, so that
/// it survives the loss of all disks.
///
/// `store` must outlive the workers. Each has a thread for the archive, and these use the store in
/// turn. Throws std::invalid_argument if the store may lose acknowledged writes, as Redis does, or
/// if the name is empty or has a '/'.
inline std::function<std::shared_ptr<stream::archive_queue>()>
job_archive(storage::key_value& store, const std::string& job) {
    class queue final : public stream::archive_queue {
    public:
        queue(detail::archive_objects objects, std::shared_ptr<std::mutex> guard)
            : objects_(std::move(objects)), guard_(std::move(guard)) {}

        void send(stream::archive_request next) override {
            thread_->add({}, [this, asked = &open_.emplace_back(std::move(next))] {
                const std::lock_guard held(*guard_);
                objects_.perform(*asked);
                return stream::sink_key{};
            });
        }
        std::optional<stream::archive_request> poll_answer() override {
            answered_ += thread_->take_answers().size();
            if (answered_ == 0) return std::nullopt;
            --answered_;
            stream::archive_request first = std::move(open_.front());
            open_.pop_front();
            return first;
        }

    private:
        detail::archive_objects objects_;
        std::shared_ptr<std::mutex> guard_; ///< of the store
        std::deque<stream::archive_request> open_;
        std::size_t answered_ = 0; ///< of the open ones
                                   /// The last member: it uses the others.
        std::unique_ptr<detail::sink_thread> thread_ = detail::start_sink_thread([] {});
    };
    return [objects = detail::archive_objects(store, job), guard = std::make_shared<std::mutex>()] {
        return std::make_shared<queue>(objects, guard);
    };
}

} // namespace joinery::extras
