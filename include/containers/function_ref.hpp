// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <memory>
#include <type_traits>
#include <utility>

namespace joinery::containers {

template <class Signature>
class function_ref;

/// A function that is only called before the call returns that it was given to.
template <class R, class... Args>
class function_ref<R(Args...)> {
public:
    template <class F>
        requires(!std::same_as<std::remove_cvref_t<F>, function_ref>)
    // NOLINTNEXTLINE(google-explicit-constructor,bugprone-forwarding-reference-overload)
    function_ref(F&& f)
        : of_(const_cast<void*>(static_cast<const void*>(std::addressof(f)))),
          call_([](void* of, Args... args) -> R {
              return (*static_cast<std::remove_reference_t<F>*>(of))(std::forward<Args>(args)...);
          }) {}
    R operator()(Args... args) const { return call_(of_, std::forward<Args>(args)...); }

private:
    void* of_;
    R (*call_)(void*, Args...);
};

} // namespace joinery::containers
