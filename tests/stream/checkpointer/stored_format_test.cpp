// SPDX-License-Identifier: Apache-2.0
// What a stored job depends on stays the same in every release.
#include "../support/golden_job.hpp"
#include "../support/stored_cluster.hpp"

namespace stored_format_test {

using namespace stored_cluster;

struct golden : cluster {
    golden() {
        periods = {1, 1000, 1000, 1000};
        golden_job::put_into(data, "job");
    }
};

// The numbers come from tests/golden/digests.py.
TEST_CASE("a key's group and a group's id never change") {
    CHECK(checkpointer::group_of("", 128) == 113);
    CHECK(checkpointer::group_of("a", 128) == 31);
    CHECK(checkpointer::group_of("joinery", 32'767) == 30'150);
    CHECK(checkpointer::group_of(std::string(300, '\xff'), 32'767) == 25'437);
    CHECK(checkpointer::id_of(0).value == 0x79f551f3f3eee3e5U);
    CHECK(checkpointer::id_of(32'767).value == 0x9d53037632581e64U);
}

TEST_CASE_FIXTURE(golden, "the golden head keeps its meaning and its bytes") {
    using numbers = std::vector<std::uint64_t>;
    const inner::head at = head();
    CHECK(inner::encode_head(at) == data.get(head_key).value);
    CHECK(numbers{at.sequence, at.generation, at.epoch, at.timeout_ms, at.delay_ms} ==
          numbers{9, 3, 5, 10'000, 2000});
    const auto& about = at.history.at(0);
    CHECK(numbers{about.generation, about.epoch, about.state_bytes, about.uploaded_bytes,
                  about.duration_ms,
                  about.committed_ms} == numbers{3, 5, 228, 57, 51, 1'800'000'000'000});
    CHECK(at.members.at(1).metadata == "m");
    CHECK(at.last_rollback == inner::head::epoch_name(2, 1));
    CHECK(at.abandoned.at(0) == inner::head::epoch_name(1, 4));
    CHECK(at.garbage.contains({3, 4, 0, 0}));
}

TEST_CASE_FIXTURE(golden, "the golden job goes on from each of its checkpoints") {
    check_restart();
    CHECK(last().restored.watermark == 3);
    admin.roll_back("first");
    commit();
    CHECK(last().restored.watermark == 1);
}

TEST_CASE_FIXTURE(golden, "a changed byte or a cut anywhere in a stored job is found") {
    for (const auto& [key, value] : contents_of(data)) {
        for (std::size_t i = 0; i < value.size(); ++i) {
            std::string changed = value;
            changed[i] ^= 1;
            for (const std::string& each : {changed, value.substr(0, i)}) {
                data.put(key, each);
                CHECK_THROWS_WITH(admin.roll_back("latest"), Contains("is damaged"));
            }
        }
        data.put(key, value);
    }
}

} // namespace stored_format_test
