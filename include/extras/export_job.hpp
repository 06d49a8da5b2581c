// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/tools/exported_job.hpp"
#include "job_interface.h"

/// Defines the functions of job_interface.h for a stream::job that has a default constructor.
/// Write it once in a shared library, outside of all namespaces; see docs/extras/flink.md.
#define JOINERY_EXPORT_JOB(...)                                                                    \
    struct joinery_job : ::joinery::extras::detail::exported_job<__VA_ARGS__> {                    \
        using exported_job::exported_job;                                                          \
    };                                                                                             \
    uint32_t joinery_job_version() { return JOINERY_JOB_VERSION; }                                 \
    joinery_job* joinery_job_open(const char* site, uint64_t incarnation, uint32_t flags) {        \
        return ::joinery::extras::detail::open_job<joinery_job>(site, incarnation, flags);         \
    }                                                                                              \
    void joinery_job_close(joinery_job* job) { delete job; }                                       \
    int joinery_job_process(joinery_job* job, const void* records, uint64_t size) {                \
        return job->process(records, size);                                                        \
    }                                                                                              \
    int joinery_job_merge(joinery_job* job, const void* totals, uint64_t size) {                   \
        return job->merge(totals, size);                                                           \
    }                                                                                              \
    int joinery_job_totals(joinery_job* job, const void** bytes, uint64_t* size) {                 \
        return job->encode(*bytes, *size);                                                         \
    }                                                                                              \
    int joinery_job_json(joinery_job* job, const void** text, uint64_t* size) {                    \
        return job->json(*text, *size);                                                            \
    }                                                                                              \
    uint64_t joinery_job_skipped(const joinery_job* job) { return job->skipped(); }                \
    const char* joinery_job_error(const joinery_job* job) { return job->error(); }
