/* Included before every file of the WebAssembly build: what the headers of wasi-libc lack. */
#ifndef DSDN_VERIFIER_MISSING_H
#define DSDN_VERIFIER_MISSING_H

#define DSDN_PROSE(text) "" /* log/base.h */

/* Its header makes errno thread-local, but the library was built without threads. */
#define _Thread_local
#include <errno.h>
#undef _Thread_local

#define MFD_CLOEXEC 0
int memfd_create(const char *name, unsigned flags);
int fchmod(int fd, unsigned mode);
char *mkdtemp(char *path);
int mkstemp(char *path);
char *realpath(const char *path, char *resolved);
int dup(int fd);
int flock(int fd, int operation);

#endif
