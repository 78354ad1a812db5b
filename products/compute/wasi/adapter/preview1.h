/* preview1.h: the numbers and structures of WASI preview 1 that the adapter uses. */
#ifndef DSDN_WASI_ADAPTER_PREVIEW1_H
#define DSDN_WASI_ADAPTER_PREVIEW1_H

#include <stdint.h>

enum wasi_errno {
    OK = 0,
    EBADF = 8,
    EBUSY = 10,
    EEXIST = 20,
    EINVAL = 28,
    EISDIR = 31,
    ELOOP = 32,
    EMFILE = 33,
    ENAMETOOLONG = 37,
    ENOENT = 44,
    ENOSPC = 51,
    ENOTDIR = 54,
    ENOTEMPTY = 55,
    ENOTSOCK = 57,
    ENOTSUP = 58,
    EPERM = 63,
    EROFS = 69,
    ESPIPE = 70,
    EXDEV = 75,
    ENOTCAPABLE = 76
};

enum { TYPE_UNKNOWN = 0, TYPE_DIRECTORY = 3, TYPE_FILE = 4, TYPE_SYMLINK = 7 };
enum { OPEN_CREATE = 1, OPEN_DIRECTORY = 2, OPEN_EXCLUSIVE = 4, OPEN_TRUNCATE = 8 };
enum { FD_APPEND = 1 };
enum { LOOKUP_FOLLOW = 1 };
enum { SEEK_SET, SEEK_CURRENT, SEEK_END };
enum { ADVICE_MAX = 5 };
enum { SET_ACCESSED = 1, SET_ACCESSED_NOW = 2, SET_MODIFIED = 4, SET_MODIFIED_NOW = 8 };
enum { CLOCK_REALTIME = 0, CLOCK_MAX = 3 };
enum { EVENT_CLOCK, EVENT_READ, EVENT_WRITE };
enum { TIMEOUT_ABSOLUTE = 1 };

enum {
    RIGHT_READ = 1 << 1,
    RIGHT_SEEK = 1 << 2,
    RIGHT_TELL = 1 << 5,
    RIGHT_WRITE = 1 << 6,
    RIGHT_ALLOCATE = 1 << 8,
    RIGHT_PATH_SET_SIZE = 1 << 19,
    RIGHT_STAT = 1 << 21,
    RIGHT_SET_SIZE = 1 << 22,
    RIGHT_POLL = 1 << 27,
    RIGHTS_ALL = (1 << 28) - 1,
    RIGHTS_OF_FILES = RIGHT_READ | RIGHT_SEEK | RIGHT_TELL | RIGHT_WRITE | RIGHT_ALLOCATE | RIGHT_SET_SIZE
};

struct wasi_iovec {
    uint32_t address, len;
};

struct wasi_fdstat {
    uint16_t type, flags;
    uint32_t zero;
    uint64_t rights, inherited_rights;
};

struct wasi_filestat {
    uint64_t device, inode, type, links, size, accessed_ns, modified_ns, changed_ns;
};

struct wasi_prestat {
    uint32_t tag, name_len;
};

/* Followed by the name. */
struct wasi_dirent {
    uint64_t next, inode;
    uint32_t name_len, type;
};

struct wasi_subscription {
    uint64_t user;
    uint8_t type;
    _Alignas(8) uint32_t id; /* of a clock or a descriptor */
    uint64_t timeout_ns, precision_ns;
    uint16_t flags;
};

struct wasi_event {
    uint64_t user;
    uint16_t error, type;
    uint32_t zero;
    uint64_t bytes, flags;
};

#endif
