/* Replaces threads in the WebAssembly build.  None can be started, so the engine does all work on the calling one. */
#ifndef DSDN_VERIFIER_PTHREAD_H
#define DSDN_VERIFIER_PTHREAD_H

#include <errno.h>
#include <stdbool.h>
#include <sys/types.h>

#define pthread_t         int
#define pthread_mutex_t   int
#define pthread_cond_t    int
#define pthread_once_t    bool
#define PTHREAD_ONCE_INIT false

#define PTHREAD_MUTEX_INITIALIZER 0
#define PTHREAD_COND_INITIALIZER  0

#define pthread_create(thread, attributes, function, argument) ((void)(thread), (void)(function), (void)(argument), EAGAIN)
#define pthread_join(thread, result)                           ((void)&(thread), __builtin_trap())
#define pthread_once(done, function)                           (*(done) ? (void)0 : (*(done) = true, (function)()))
#define pthread_mutex_init(mutex, attributes)                  ((void)(mutex))
#define pthread_mutex_lock(mutex)                              ((void)(mutex))
#define pthread_mutex_unlock(mutex)                            ((void)(mutex))
#define pthread_mutex_destroy(mutex)                           ((void)(mutex))
#define pthread_cond_init(condition, attributes)               ((void)(condition))
#define pthread_cond_broadcast(condition)                      ((void)(condition))
#define pthread_cond_signal(condition)                         ((void)(condition))
#define pthread_cond_destroy(condition)                        ((void)(condition))
#define pthread_cond_wait(condition, mutex)                    __builtin_trap()

#endif
