// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/checkout.hpp"
#include "../replica/process.hpp"

#include <cstddef>
#include <fstream>
#include <string>

namespace joinery::bench::deployments {

/// The rules of deploy/checkpointer.yaml.
struct manifest {
    std::size_t replicas = setting("Deployment", "replicas:");
    std::size_t max_surge = setting("rollingUpdate:", "maxSurge:");
    std::size_t max_unavailable = setting("rollingUpdate:", "maxUnavailable:");
    double min_ready_seconds = setting("Deployment", "minReadySeconds:");
    double grace_seconds = setting("Deployment", "terminationGracePeriodSeconds:");
    double probe_seconds = setting("readinessProbe:", "periodSeconds:");
    int failure_threshold = 3; ///< the default of Kubernetes

private:
    static unsigned setting(const std::string& section, const std::string& name) {
        std::ifstream file(joinery_test::checkout() / "deploy/checkpointer.yaml");
        std::string word;
        while (file >> word && word != section) {}
        while (file >> word && !word.ends_with(name)) {}
        unsigned value = 0;
        file >> value;
        replicas::require(!file.fail(), "the manifest lacks " + name);
        return value;
    }
};

} // namespace joinery::bench::deployments
