/* system.h: what the files of the WASI adapter share (docs/formats/wasi.md).
 *
 * The adapter is WebAssembly.  It lives in the reserve, below the memory of the program, and implements the system calls with the
 * imports of the module "dsdn".  After a change, run scripts/wasi-adapter to update the checked-in module. */
#ifndef DSDN_WASI_ADAPTER_SYSTEM_H
#define DSDN_WASI_ADAPTER_SYSTEM_H

#include "products/compute/wasi/adapter/preview1.h"
#include "products/compute/wasi/format.h"

#include <stdbool.h>
#include <stddef.h>

#define IMPORT(module, name) __attribute__((import_module(#module), import_name(#name)))
#define EXPORT(name)         __attribute__((export_name(#name)))
#define SYSCALL(name)        EXPORT(name) enum wasi_errno wasi_##name

IMPORT(dsdn, input_size) uint32_t input_size(void);
IMPORT(dsdn, input_read) uint32_t input_read(void *to, uint32_t offset, uint32_t len);
IMPORT(dsdn, output_write) int output_write(const void *from, uint32_t len);
IMPORT(dsdn, store_size) uint32_t store_size(void);
IMPORT(dsdn, store_read) uint32_t store_read(void *to, uint32_t offset, uint32_t len);
IMPORT(dsdn, store_write) int store_write(uint32_t offset, const void *from, uint32_t len);
IMPORT(dsdn, log) void log_line(uint32_t level, const char *text, uint32_t len);
IMPORT(dsdn, abort) _Noreturn void abort_run(uint32_t code);
IMPORT(guest, _start) void guest_start(void);
IMPORT(guest, reserve) uint32_t reserve_size(void);

/* These compile to single instructions. */
#define memmove __builtin_memmove
#define memset  __builtin_memset

enum { BLOCK = DSDN_WASI_BLOCK };

static inline uint32_t min(uint64_t a, uint32_t b)
{
    return a < b ? (uint32_t)a : b;
}

static inline uint32_t blocks_of(uint32_t size)
{
    return (size + BLOCK - 1) / BLOCK;
}

/* ---- main.c ---- */

_Noreturn void fail(enum dsdn_wasi_abort reason);

/* guest_memory translates a range of the program's memory.  A range that the program does not have ends the run. */
void *guest_memory(uint32_t address, uint64_t len);
#define GUEST(type, address) (*(type *)guest_memory(address, sizeof(type)))

/* ---- heap.c ---- */

void heap_init(void);
void *heap_alloc(uint32_t size); /* not zeroed; NULL: the reserve is full */
void heap_free(void *block, uint32_t size);

struct list {
    uint32_t *items;
    uint32_t cnt, cap;
};
bool list_push(struct list *list, uint32_t item);
void list_free(struct list *list);

/* ---- tree.c ---- */

enum volume {
    VOLUME_READ_ONLY, /* / and /in */
    VOLUME_TEMPORARY, /* blocks are in the reserve */
    VOLUME_DATA       /* blocks are in STORE */
};

struct node {
    uint8_t type, volume;
    uint32_t number;
    uint32_t links, opens;
    uint32_t size;         /* file: bytes; directory: entries */
    uint32_t input_offset; /* file: not 0 while its content is still in INPUT */
    struct list list;      /* file: its blocks; directory: its slots */
    uint32_t free_slot;    /* directory: 1 + the first free slot, or 0 */
    struct node *parent;   /* directory: NULL for the root and after removal */
    uint64_t accessed_ns, modified_ns;
};

struct name {
    const char *text;
    uint32_t len;
};

struct entry {
    struct entry *next; /* with the same hash */
    struct node *directory, *node;
    uint32_t slot;
    uint8_t name_len;
    char name[];
};

struct node *node_new(uint8_t type, uint8_t volume);
void node_release(struct node *node); /* frees it if it has no link and is not open */
void node_stat(const struct node *node, uint32_t address);
enum wasi_errno node_set_times(struct node *node, uint64_t accessed_ns, uint64_t modified_ns, uint32_t flags);

int name_compare(struct name a, struct name b);
struct entry *directory_find(const struct node *directory, struct name name);
struct entry *directory_at(const struct node *directory, uint32_t slot); /* NULL: the slot is free */
enum wasi_errno directory_link(struct node *directory, struct name name, struct node *node);
enum wasi_errno directory_create(struct node *directory, struct name name, uint8_t type, struct node **node);
void directory_unlink(struct entry *entry);

/* ---- content.c ---- */

extern const uint8_t zero_block[BLOCK];

uint32_t content_read(const struct node *file, uint8_t *to, uint64_t offset, uint32_t len);
enum wasi_errno content_write(struct node *file, const uint8_t *from, uint64_t offset, uint32_t len); /* all or nothing */
enum wasi_errno content_resize(struct node *file, uint64_t size);
/* content_full warns once for each volume, because many programs ignore write errors.  It returns ENOSPC. */
enum wasi_errno content_full(uint8_t volume);

/* ---- data.c: the space of /data ---- */

uint32_t data_alloc_block(void); /* 0: full */
void data_free_block(uint32_t block);
bool data_alloc_entry(uint32_t name_len);
void data_free_entry(uint32_t name_len);
void data_changed(bool is_changed); /* an unchanged image is not written again */
void data_save(struct node *top);

/* ---- image.c ---- */

/* image_load adds the files of an image to a directory.  That of /data is in STORE, and any other in INPUT. */
void image_load(struct node *top, uint32_t offset, uint32_t len);

/* ---- descriptor.c ---- */

enum descriptor_kind { CLOSED, STDIN, STDOUT, STDERR, ROOT, OPENED };

struct descriptor {
    uint8_t kind;
    uint16_t flags;
    struct node *node; /* NULL: a standard stream */
    uint64_t position, rights, inherited_rights;
};

void descriptors_init(struct node *root, bool has_folders);
struct descriptor *descriptor_get(uint32_t fd); /* NULL: not open */
uint32_t descriptor_next(void);                 /* the lowest free one, or DESCRIPTORS_MAX */
void descriptor_open(uint32_t fd, struct descriptor descriptor);
enum { DESCRIPTORS_MAX = 1024 };

/* ---- resolve.c ---- */

enum { PATH_MAX = 4096 };

struct location {
    struct node *directory; /* that has the last component */
    struct name name;       /* the last component; points into `path` */
    struct node *node;      /* NULL: it does not exist */
    struct entry *entry;    /* NULL also for "." and ".." */
    bool trailing_slash;
    char path[PATH_MAX];
};

/* resolve finds a path beneath a directory.  A missing last component is not an error. */
enum wasi_errno resolve(uint32_t fd, uint32_t path, uint32_t len, bool follow, struct location *at);

/* ---- io.c ---- */

void stdin_init(uint32_t input_offset);
uint32_t bytes_to_read(const struct descriptor *d);
void stderr_flush(void);

/* ---- clock.c and random.c ---- */

void clock_init(uint64_t start_ns);
uint64_t clock_peek(void); /* the date, without advancing it */
void random_init(const uint8_t seed[32]);

#endif
