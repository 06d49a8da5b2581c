# SPDX-License-Identifier: Apache-2.0
# ../flink.hpp adds ports, folders and the heartbeat's timeout.
rest.address: 127.0.0.1
rest.bind-address: 127.0.0.1
jobmanager.rpc.address: 127.0.0.1
jobmanager.bind-host: 127.0.0.1
taskmanager.host: 127.0.0.1
taskmanager.bind-host: 127.0.0.1
security.delegation.tokens.enabled: false
cluster.registration.error-delay: 500ms

parallelism.default: 5
execution.checkpointing.interval: 1s

# The quickest recovery: at once, into a spare slot of a JVM that already runs the job.
restart-strategy.type: fixed-delay
restart-strategy.fixed-delay.attempts: 1000000
restart-strategy.fixed-delay.delay: 0s
taskmanager.numberOfTaskSlots: 3
taskmanager.load-balance.mode: SLOTS
heartbeat.interval: 200ms

# What the start scripts of Flink's distribution derive from the size of a process.
taskmanager.cpu.cores: 3
taskmanager.memory.task.heap.size: 256m
taskmanager.memory.task.off-heap.size: 64m
taskmanager.memory.framework.heap.size: 128m
taskmanager.memory.framework.off-heap.size: 128m
taskmanager.memory.managed.size: 16m
taskmanager.memory.network.min: 32m
taskmanager.memory.network.max: 32m
taskmanager.memory.jvm-metaspace.size: 256m
taskmanager.memory.jvm-overhead.min: 192m
taskmanager.memory.jvm-overhead.max: 192m
