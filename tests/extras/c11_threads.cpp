// SPDX-License-Identifier: Apache-2.0
// librdkafka uses the threads of C11. ThreadSanitizer does not intercept them, and crashes in a
// thread that it has not seen start. These forward to POSIX threads, whose layout glibc shares.
#include <cerrno>
#include <cstdint>
#include <memory>
#include <pthread.h>
#include <threads.h>

namespace c11_threads {

pthread_mutex_t* posix(mtx_t* mutex) { return reinterpret_cast<pthread_mutex_t*>(mutex); }
pthread_cond_t* posix(cnd_t* condition) { return reinterpret_cast<pthread_cond_t*>(condition); }

int status_of(int error) {
    if (error == ETIMEDOUT) return thrd_timedout;
    return error == 0 ? thrd_success : thrd_error;
}

struct start {
    thrd_start_t function;
    void* argument;
};
void* run(void* given) {
    const std::unique_ptr<start> its(static_cast<start*>(given));
    return reinterpret_cast<void*>(std::intptr_t{its->function(its->argument)}); // NOLINT
}

// NOLINTBEGIN: the names are those of the C library and of the sanitizer
extern "C" {

int thrd_create(thrd_t* thread, thrd_start_t function, void* argument) {
    return status_of(pthread_create(thread, nullptr, run, new start{function, argument}));
}
int thrd_join(thrd_t thread, int* result) {
    void* returned = nullptr;
    const int error = pthread_join(thread, &returned);
    if (result != nullptr) *result = static_cast<int>(reinterpret_cast<std::intptr_t>(returned));
    return status_of(error);
}
int thrd_detach(thrd_t thread) { return status_of(pthread_detach(thread)); }

int mtx_init(mtx_t* mutex, int type) {
    pthread_mutexattr_t kind;
    pthread_mutexattr_init(&kind);
    if ((type & mtx_recursive) != 0) pthread_mutexattr_settype(&kind, PTHREAD_MUTEX_RECURSIVE);
    return status_of(pthread_mutex_init(posix(mutex), &kind));
}
void mtx_destroy(mtx_t* mutex) { pthread_mutex_destroy(posix(mutex)); }
int mtx_lock(mtx_t* mutex) { return status_of(pthread_mutex_lock(posix(mutex))); }
int mtx_unlock(mtx_t* mutex) { return status_of(pthread_mutex_unlock(posix(mutex))); }

int cnd_wait(cnd_t* condition, mtx_t* mutex) {
    return status_of(pthread_cond_wait(posix(condition), posix(mutex)));
}
int cnd_timedwait(cnd_t* condition, mtx_t* mutex, const timespec* until) {
    return status_of(pthread_cond_timedwait(posix(condition), posix(mutex), until));
}

// The library is not instrumented, so the sanitizer does not see the atomics and read-write locks
// that order its calls, and by which it hands a new mutex to another thread.
const char* __tsan_default_suppressions() {
    return "called_from_lib:librdkafka.so\nrace:^mtx_init$\nrace:^mtx_destroy$\n";
}
}
// NOLINTEND

} // namespace c11_threads
