/* private.h: what the files of dsdn-guest share.  A function that returns false leaves errno, or, if it takes
 * the guest, has ended the job. */
#ifndef DSDN_COMPUTE_GUEST_PRIVATE_H
#define DSDN_COMPUTE_GUEST_PRIVATE_H

#include "products/compute/guest/guest.h"
#include "log/base.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/types.h>

#define RESOLVER_TEXT "127.0.0.11" /* the name server of a service */

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum {
    WATCH_MS = 50,
    REAPS_MAX = 64, /* at a time, so that a stream of orphans cannot hold up the watchdog */
    OPEN_FILES = 16384,
    SPARE_TASKS = 16 /* the kernel allows these beyond the limit, so that the watchdog sees it broken */
};

/* Copies of strings, followed by NULL. */
struct words {
    char **items;
    size_t cnt, cap;
};

struct guest {
    struct dsdn_guest_window *window;
    struct dsdn_guest_job job;
    bool own_kernel;
    const char *directory;
    struct words arguments, environment;
    int children;                  /* a signalfd for SIGCHLD */
    bool (*prepare_command)(void); /* NULL, or called in a confined command before it is executed */
    int disk;           /* the file system of all written files, except those on a service's disk */
    int data;           /* the folder with the files of a service's /data, or -1 */
    int mounted;        /* that folder as it is mounted, through which it is changed */
    int image;          /* the layers of a service, without its changes */
    bool keeps;         /* the upper layer of the root is in /data (products/compute/guest/kept/kept.h) */
    bool in_root;
    int store;          /* the disk that has /data, or -1 */
    char no_store[128]; /* why a service has none */
    /* The watchdog's. */
    uint64_t oom_kills, overcounted;
    int64_t precise_due_ms;
};

/* ---- guest.c ---- */

/* guest_fail ends the job as this machine's fault, with the text of errno.  It returns false. */
bool guest_fail(struct guest *g, const char *doing);
/* guest_refuse ends the job as the workload's fault, and logs why.  It returns false. */
bool guest_refuse(struct guest *g, enum dsdn_guest_ending ending, const char *what, const char *why);
/* guest_refuse_file does so for a file that could not be created, with errno. */
bool guest_refuse_file(struct guest *g, const char *path);
void guest_log(struct guest *g, const void *bytes, size_t len);

/* ---- support.c ---- */

int64_t now_ms(void);
/* must returns its argument, and exits if an allocation has failed. */
void *must(void *allocated) __attribute__((returns_nonnull));
/* must_fit exits if an array could not grow. */
void must_fit(bool fits);
void close_fd(int *fd);
/* open_pipe makes a pipe whose end `ours` does not block. */
bool open_pipe(int ends[2], int ours);
bool write_all(int fd, const void *bytes, size_t len);
bool write_text(const char *path, const char *text);
/* read_text reads the start of a file, and adds a zero byte. */
bool read_text(const char *path, char *text, size_t cap);
/* number_after returns the number that follows `key` in a text, or 0. */
uint64_t number_after(const char *text, const char *key);
bool make_directories(const char *path);
bool bind_mount(const char *from, const char *to, bool read_only);

void words_add(struct words *w, const char *text, size_t len);
/* words_set adds NAME=VALUE, or replaces the variable of that name. */
void words_set(struct words *w, const char *text, size_t len);
void words_set_all(struct words *w, const struct words *from);
const char *words_get(const struct words *w, const char *name);
/* These two leave out empty words.  `text` may be NULL.  words_read takes words that end in a zero byte, and
 * closes `fd`. */
struct words words_split(const char *text, char separator);
bool words_read(struct words *w, int fd);
void words_free(struct words *w);

/* ---- folders.c: no link is followed, and no path leads out of `root` ---- */

/* open_parent returns the folder that has the path's last name, and can create it. */
int open_parent(int root, const char *path, bool create, const char **name);
int open_below(int root, const char *path, int flags);
bool stat_below(int root, const char *path, struct stat *st);
bool read_link_below(int root, const char *path, char *target, size_t cap);
DIR *open_listing(int parent, const char *name);
const char *next_name(DIR *folder);
void remove_tree(int parent, const char *name);
bool copy_tree(int from, const char *name, int to, const char *copy);

/* ---- root.c, proc.c, files.c ---- */

/* Between these two, a service restores /data, which may have a layer of the root. */
bool root_prepare(struct guest *g);
bool root_enter(struct guest *g);
/* proc_mask hides what /proc says about the host, behind files that it makes in the folder `masks`. */
bool proc_mask(const struct dsdn_guest_job *job, const char *masks);
/* files_unpack writes the files of the envelope and the store; files_pack_store reads /data back. */
bool files_unpack(struct guest *g);
bool files_pack_store(struct guest *g);

/* ---- command.c ---- */

struct command {
    const struct words *arguments, *environment;
    int stdio[3];
    bool terminal; /* stdio[0] becomes its controlling terminal */
    /* NULL, or what runs in place of a program and returns its status.  It can use the guest's folders. */
    int (*built_in)(void *self, const struct words *arguments);
    void *self;
};

/* command_start starts a command without privileges, in a new session.  It returns 0, or why it could not,
 * with errno. */
enum dsdn_guest_ending command_start(const struct guest *g, const struct command *command, pid_t *pid);
/* command_reap returns a child that has ended, or 0. */
pid_t command_reap(const struct guest *g, int *status);
void command_kill_all(void);

/* ---- processors.c ---- */

/* processors_choose returns how many the workload gets, or 0 and errno.  Without it the others do nothing. */
int processors_choose(uint32_t wanted);
bool processors_bind(pid_t thread);
void processors_balance(void);

/* ---- watchdog.c ---- */

/* process_next returns the next process of the workload in the open directory /proc, or 0. */
pid_t process_next(DIR *proc);
/* process_threads opens a directory in which process_next finds threads.  NULL: the process has gone. */
DIR *process_threads(pid_t pid);
bool process_read(pid_t pid, const char *file, char *text, size_t cap);
/* watchdog_check returns the limit that is broken, or 0.  It records the peak of memory.  `just_ended`: the
 * command has been reaped, but still counts. */
enum dsdn_guest_ending watchdog_check(struct guest *g, bool just_ended);
/* watchdog_free_segments removes System V shared memory, which outlives its processes. */
void watchdog_free_segments(void);

/* ---- batch.c, service/ ---- */

void batch_run(struct guest *g);
void service_run(struct guest *g, int channel);

#endif
