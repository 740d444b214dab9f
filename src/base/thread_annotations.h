// Annotations that say which mutex guards what. Clang checks them with -Wthread-safety; other
// compilers ignore them.
#pragma once

#if defined(__clang__)
#define ASHLAR_THREAD_ATTRIBUTE(attribute) __attribute__((attribute))
#else
#define ASHLAR_THREAD_ATTRIBUTE(attribute)
#endif

// On a field: it may be used only while the mutex is held.
#define ASHLAR_GUARDED_BY(mutex) ASHLAR_THREAD_ATTRIBUTE(guarded_by(mutex))
// On a function or lambda: the caller holds the mutex, or must not hold it.
#define ASHLAR_REQUIRES(mutex) ASHLAR_THREAD_ATTRIBUTE(requires_capability(mutex))
#define ASHLAR_EXCLUDES(mutex) ASHLAR_THREAD_ATTRIBUTE(locks_excluded(mutex))
// On a function whose locking the analysis cannot follow.
#define ASHLAR_UNCHECKED_LOCKING ASHLAR_THREAD_ATTRIBUTE(no_thread_safety_analysis)

// For the mutex and lock types themselves.
#define ASHLAR_MUTEX_TYPE ASHLAR_THREAD_ATTRIBUTE(capability("mutex"))
#define ASHLAR_LOCK_TYPE ASHLAR_THREAD_ATTRIBUTE(scoped_lockable)
#define ASHLAR_ACQUIRE(...) ASHLAR_THREAD_ATTRIBUTE(acquire_capability(__VA_ARGS__))
#define ASHLAR_RELEASE(...) ASHLAR_THREAD_ATTRIBUTE(release_capability(__VA_ARGS__))
