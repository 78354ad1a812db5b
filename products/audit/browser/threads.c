/* threads.c: the part of POSIX threads that the engine uses.  In verifier.wasm, which has no shared memory,
 * no thread can be started.  The rest is about verifier-threads.wasm.
 *
 * The host takes tens of milliseconds to start a thread of its own, which we call a carrier.  So a new thread
 * only enters a queue, from which idle carriers take it, and carriers stay until the audit ends.  Who joins
 * a thread that has not begun runs it.  That suits the engine, whose threads share out work that their
 * starter could do alone.  A carrier that comes late, or never, then costs time and nothing else.
 *
 * Only the first thread has the host's files, requests and clocks; on a carrier those imports throw.
 * wasi-libc knows no threads.  Its allocator is behind a lock here, and its streams and errno are only used
 * with files. */
#include "log/machine.h"
#include "products/audit/browser/host.h"
#include "products/audit/browser/include/pthread.h"

#include <stdint.h>
#include <stdlib.h>

#ifdef __wasm_atomics__
static constexpr bool has_threads = true;
#define WAIT_WHILE(word, value) (void)__builtin_wasm_memory_atomic_wait32(word, value, -1)
#define WAKE(word, cnt)         (void)__builtin_wasm_memory_atomic_notify(word, cnt)
#else
static constexpr bool has_threads = false;
#define WAIT_WHILE(word, value) ((void)(value), __builtin_trap())
#define WAKE(word, cnt)         ((void)0)
#endif

unsigned dsdn_machine_threads(unsigned wanted)
{
    return has_threads ? wanted : 1;
}

/* ---- locks ---- */

enum { FREE, HELD, AWAITED };

void pthread_mutex_lock(pthread_mutex_t *mutex)
{
    enum { SPINS = 200 }; /* most are held for less time than it takes to sleep */
    for (int spin = 0; spin < SPINS; spin++) {
        int seen = __atomic_load_n(mutex, __ATOMIC_RELAXED);
        if (seen == FREE &&
            __atomic_compare_exchange_n(mutex, &seen, HELD, false, __ATOMIC_ACQUIRE, __ATOMIC_RELAXED))
            return;
    }
    while (__atomic_exchange_n(mutex, AWAITED, __ATOMIC_ACQUIRE) != FREE) WAIT_WHILE(mutex, AWAITED);
}

void pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    if (__atomic_exchange_n(mutex, FREE, __ATOMIC_RELEASE) == AWAITED) WAKE(mutex, 1);
}

/* A condition counts its signals, so one that comes between the unlocking and the wait ends the wait. */
void pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    const int signals = __atomic_load_n(condition, __ATOMIC_SEQ_CST);
    pthread_mutex_unlock(mutex);
    WAIT_WHILE(condition, signals);
    pthread_mutex_lock(mutex);
}

void pthread_cond_signal(pthread_cond_t *condition)
{
    __atomic_fetch_add(condition, 1, __ATOMIC_SEQ_CST);
    WAKE(condition, 1);
}

void pthread_cond_broadcast(pthread_cond_t *condition)
{
    __atomic_fetch_add(condition, 1, __ATOMIC_SEQ_CST);
    WAKE(condition, UINT32_MAX);
}

void pthread_once(pthread_once_t *once, void (*function)(void))
{
    if (__atomic_load_n(&once->is_done, __ATOMIC_ACQUIRE)) return;
    pthread_mutex_lock(&once->mutex);
    if (!once->is_done) function();
    __atomic_store_n(&once->is_done, true, __ATOMIC_RELEASE);
    pthread_mutex_unlock(&once->mutex);
}

#ifndef __wasm_atomics__

int verifier_thread_create(pthread_t *, void *(*)(void *), void *)
{
    return EAGAIN;
}

void verifier_thread_join(pthread_t)
{
    __builtin_trap();
}

#else

/* ---- threads ---- */

enum { STACK_BYTES = 2 << 20 }; /* that of the first thread, which may run whatever a carrier runs */

struct verifier_thread {
    struct verifier_thread *next;
    void *(*function)(void *);
    void *argument;
    bool has_ended;
};

static struct {
    pthread_mutex_t mutex;
    pthread_cond_t queued, ended;
    struct verifier_thread *queue;
    int spare_cnt; /* carriers that are idle or starting, less the threads in the queue */
} all;

static void start_carrier(void)
{
    uint8_t *block = aligned_alloc(__builtin_wasm_tls_align() < 16 ? 16 : __builtin_wasm_tls_align(),
                                   STACK_BYTES + __builtin_wasm_tls_size());
    if (!block) return;
    all.spare_cnt++;
    host_start_carrier(block + STACK_BYTES);
}

int verifier_thread_create(pthread_t *thread, void *(*function)(void *), void *argument)
{
    struct verifier_thread *t = *thread = malloc(sizeof *t);
    if (!t) return EAGAIN;
    pthread_mutex_lock(&all.mutex);
    *t = (struct verifier_thread){.next = all.queue, .function = function, .argument = argument};
    all.queue = t;
    if (--all.spare_cnt < 0) start_carrier();
    pthread_cond_signal(&all.queued);
    pthread_mutex_unlock(&all.mutex);
    return 0;
}

void verifier_thread_join(pthread_t thread)
{
    pthread_mutex_lock(&all.mutex);
    struct verifier_thread **link = &all.queue;
    while (*link && *link != thread) link = &(*link)->next;
    const bool has_begun = !*link;
    if (!has_begun) {
        *link = thread->next;
        all.spare_cnt++;
    }
    while (has_begun && !thread->has_ended) pthread_cond_wait(&all.ended, &all.mutex);
    pthread_mutex_unlock(&all.mutex);
    if (!has_begun) thread->function(thread->argument);
    free(thread);
}

void __wasm_init_tls(void *memory); /* the linker writes it */

void verifier_carry(void *top)
{
    __wasm_init_tls(top);
    pthread_mutex_lock(&all.mutex);
    for (;;) {
        while (!all.queue) pthread_cond_wait(&all.queued, &all.mutex);
        struct verifier_thread *t = all.queue;
        all.queue = t->next;
        pthread_mutex_unlock(&all.mutex);
        t->function(t->argument);
        pthread_mutex_lock(&all.mutex);
        t->has_ended = true;
        all.spare_cnt++;
        pthread_cond_broadcast(&all.ended);
    }
}

/* ---- the allocator; CMakeLists.txt has the linker put these in its place ---- */

static pthread_mutex_t heap;

EXPORT("malloc") void *__wrap_malloc(size_t len);
EXPORT("free") void __wrap_free(void *memory);

#define LOCKED(name, parameters, arguments)                                                                  \
    void *__real_##name parameters;                                                                          \
    void *__wrap_##name parameters                                                                           \
    {                                                                                                        \
        pthread_mutex_lock(&heap);                                                                           \
        void *memory = __real_##name arguments;                                                              \
        pthread_mutex_unlock(&heap);                                                                         \
        return memory;                                                                                       \
    }

LOCKED(malloc, (size_t len), (len))
LOCKED(calloc, (size_t cnt, size_t len), (cnt, len))
LOCKED(realloc, (void *old, size_t len), (old, len))
LOCKED(aligned_alloc, (size_t alignment, size_t len), (alignment, len))

void __real_free(void *memory);
void __wrap_free(void *memory)
{
    if (!memory) return;
    pthread_mutex_lock(&heap);
    __real_free(memory);
    pthread_mutex_unlock(&heap);
}

#endif
