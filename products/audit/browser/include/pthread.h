/* Replaces threads in the WebAssembly build; products/audit/browser/threads.c has the design. */
#ifndef DSDN_VERIFIER_PTHREAD_H
#define DSDN_VERIFIER_PTHREAD_H

#include <errno.h>
#include <stdbool.h>
#include <sys/types.h>

struct verifier_once {
    int mutex;
    bool is_done;
};

typedef struct verifier_thread *verifier_thread_t;

#define pthread_t       verifier_thread_t
#define pthread_mutex_t int
#define pthread_cond_t  int
#define pthread_once_t  struct verifier_once

#define PTHREAD_ONCE_INIT         {}
#define PTHREAD_MUTEX_INITIALIZER 0
#define PTHREAD_COND_INITIALIZER  0

/* Only the first thread can use files, so a file starts others only if CMakeLists.txt says that they just compute. */
#ifdef VERIFIER_THREADS_COMPUTE
#define pthread_create(thread, attributes, function, argument) verifier_thread_create(thread, function, argument)
#else
#define pthread_create(thread, attributes, function, argument) ((void)(thread), (void)(function), (void)(argument), EAGAIN)
#endif
#define pthread_join(thread, result)             verifier_thread_join(thread)
#define pthread_mutex_init(mutex, attributes)    ((void)(*(mutex) = 0))
#define pthread_mutex_destroy(mutex)             ((void)(mutex))
#define pthread_cond_init(condition, attributes) ((void)(*(condition) = 0))
#define pthread_cond_destroy(condition)          ((void)(condition))

int verifier_thread_create(pthread_t *thread, void *(*function)(void *), void *argument);
void verifier_thread_join(pthread_t thread);
void pthread_once(pthread_once_t *once, void (*function)(void));
void pthread_mutex_lock(pthread_mutex_t *mutex);
void pthread_mutex_unlock(pthread_mutex_t *mutex);
void pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex);
void pthread_cond_signal(pthread_cond_t *condition);
void pthread_cond_broadcast(pthread_cond_t *condition);

#endif
