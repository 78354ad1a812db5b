/* backup_rig.h: `backup`, `backup --check` and `restore` on the fake network of folders_rig.h.  Each is a new
 * process: a backup on the server, and the others on a machine that has only the key.  Static functions only.
 */
#ifndef DSDN_TESTS_BACKUP_RIG_H
#define DSDN_TESTS_BACKUP_RIG_H

#include "products/storage/client/backup/check.h"
#include "products/storage/client/backup/restore.h"
#include "products/storage/client/backup/run.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/spares.h"
#include "log/hash.h"
#include "log/store/system/remove_tree.h"
#include "products/storage/buckets/seal.h"
#include "tests/support/bucket_invariants.h"
#include "tests/support/folders_rig.h"

#include <ftw.h>

#define DAY_S  UINT64_C(86400)
#define BUCKET (b.address + strlen(FOLDER_SCHEME))

#define FAILS(code, text, call)                                                                              \
    do {                                                                                                     \
        assert_int_equal(call, DSDN_E_##code);                                                               \
        if (!strstr(rig.error.message, text)) fail_msg("%s", rig.error.message);                             \
    } while (0)

static struct {
    struct backup_request request; /* of the next backup */
    char address[32];
    char used[BUCKET_NAME_MAX + 1]; /* by the last backup */
    uint64_t at_ms;                 /* --at; 0: none */
    const char *at_name;            /* --at of the next restore, or NULL */
    uint8_t copies;                 /* of a new bucket */
    char taken[BUCKET_SNAPSHOT_NAME_MAX + 1], chosen[BUCKET_SNAPSHOT_NAME_MAX + 1];
    uint64_t locked_ms; /* of the chosen one */
    uint64_t last_batch;
    int waits_left;              /* until the command is killed; 0: never */
    void (*meanwhile)(void);     /* if set, it is called then instead, and cleared */
    void (*before_record)(void); /* is called once, when the next backup is about to write its record */
    int side;                    /* of the machine that backs up */
    uint64_t tree_hash;
    size_t tree_skip;
    struct bucket_features features; /* these three are of the next backup */
    unsigned which;
    const char *home;                       /* NULL: the usual one */
    const struct restic_host *restic;       /* NULL: the test does not use it */
    const struct restic_host *other_restic; /* for the other machine */

    /* The owner. */
    uint64_t enrolled_ms; /* 0: the server has the owner's key */
    bool has_server_key;  /* instead of the owner's */
    bool accepts;         /* these two are of the next check */
    uint64_t demanded_s;
    uint8_t standard[STANDARD_MAX];
    size_t standard_len;
    unsigned saves;
    bool is_broke;
    uint64_t restored_files;
    char said[8192]; /* the last command's warnings */
    void (*on_event)(void);
} b;

/* Valid for the next few calls. */
static inline const char *in_folder(const char *folder, const char *name)
{
    static char paths[4][2 * PATH_MAX];
    static unsigned next;
    char here[PATH_MAX], *path = paths[next++ % 4];
    (void)snprintf(path, sizeof *paths, "%s%s/%s", folder, getcwd(here, sizeof here), name);
    return path;
}

#define FULL(name)     in_folder("", name)
#define RESTORED(name) in_folder("out", name)

static inline int backup_setup(void **state)
{
    rig_volume_min = 1 << 20;
    setup(state);
    memset(&b, 0, sizeof b);
    (void)snprintf(b.address, sizeof b.address, "dsdn://safe");
    b.copies = 3;
    rig_checked_bucket = BUCKET;
    rig_check = check_bucket_invariants;
    t.options.replaces = false;
    side_stop(t.side);
    if (rename("a", "spool") != 0) return -1; /* paths have single letters */
    rig.sides[0].dir = sub(&rig.dir, "spool");
    rig.sides[0].options.flushes = true;
    rig.sides[2].dir = sub(&rig.dir, "other-spool");
    rig.sides[2].options.flushes = true;
    rig.sides[1].options.dir = NULL;
    rig.sides[1].options.read_only = true;
    return mkdir("home", 0700) || mkdir("new", 0700);
}

static inline int wait_or_die(void *self, struct dsdn_error *error)
{
    (void)self;
    if (rig.net->state.sequence > b.last_batch) return error->code = DSDN_E_IO; /* --timeout */
    if (b.waits_left && !--b.waits_left) {
        void (*meanwhile)(void) = b.meanwhile;
        if (!meanwhile) return dsdn_fail(error, DSDN_E_INTERRUPTED, "killed");
        b.meanwhile = NULL;
        const struct dsdn_error waiting = *error;
        meanwhile();
        *error = waiting;
    }
    bool served = fake_serve(rig.net);
    if (!space_step(t.f.space, rig.now_ms, rig.net->time_ms) && !served) rig_turn();
    return DSDN_OK;
}

static inline void note_event(void *self, const struct folder_event *e)
{
    size_t len = strlen(b.said);
    if (e->action >= FOLDER_FAILED)
        (void)snprintf(b.said + len, sizeof b.said - len, "%s: %s\n", e->name, e->detail);
    if (b.on_event) b.on_event();
    on_event(self, e);
}

static inline void start_process(int side)
{
    struct folder_place none;
    side_stop(t.side);
    use_side(side);
    t.home = side == 1 ? "new" : b.home ? b.home : "home";
    *b.said = 0;
    (void)begin("", 0, &none); /* it only sets up t.f */
    t.f.host.wait = wait_or_die;
    t.f.host.event = note_event;
    b.last_batch = rig.net->state.sequence + 500;
}

static inline int start_reading(struct folder_place *top)
{
    start_process(1);
    return backup_find_source(&t.f, BUCKET, NULL, b.at_ms ? b.at_ms : UINT64_MAX, top, &rig.error);
}

static inline void pass_hours(uint64_t hours)
{
    side_stop(t.side);
    rig_turn();
    rig.net->time_ms += hours * 3600000;
    rig_turn();
}

/* ---- commands ---- */

static inline uint64_t time_of_log(void *self)
{
    void (*before_record)(void) = b.before_record;
    (void)self;
    b.before_record = NULL;
    if (before_record) before_record();
    return rig.net->time_ms;
}

static inline int lock_snapshot(void *top, const char *name, uint64_t seconds, struct dsdn_error *error)
{
    struct bucket *bucket = ((struct folder_place *)top)->bucket;
    uint64_t serial = 0, until_ms = rig.net->time_ms + seconds * 1000;
    int rc = folder_finish(&t.f, error);
    if (!rc)
        FOLDER_AWAIT(rc, &t.f, error, bucket_snapshot_create_locked(bucket, name, until_ms, &serial, error));
    if (!rc) FOLDER_AWAIT(rc, &t.f, error, space_reached(t.f.space, bucket, serial, BUCKET_SEALED, error));
    return rc;
}

/* `names` has one letter for each path. */
static inline int back_up(enum backup_kind kind, const char *names)
{
    struct folder_bucket bucket = {.settings = {.enc = DSDN_FILE_XCHACHA,
                                                .copies = b.copies,
                                                .keep_ms = BACKUP_DAY_MS,
                                                .features = b.features},
                                   .which = b.which};
    struct backup_home home = {.dir = "home", .bucket = BUCKET};
    struct folder_place top;
    struct backup_job job = {.kind = kind,
                             .request = &b.request,
                             .home = &home,
                             .f = &t.f,
                             .top = &top,
                             .bucket = &bucket,
                             .restic = b.restic,
                             .self = &top,
                             .now_ms = time_of_log,
                             .lock = lock_snapshot};
    (void)snprintf(bucket.settings.name, sizeof bucket.settings.name, "%s", BUCKET);
    for (; *names; names++) word_list_add(&b.request.named.paths, "%s", FULL(((char[]){*names, 0})));
    start_process(b.side);
    int rc = backup_find_target(&t.f, &bucket, &top, &rig.error);
    if (!rc) memcpy(b.used, top.name, sizeof b.used);
    if (!rc) rc = backup_home_load(&home, &rig.error);
    if (!rc) rc = backup_prepare(&job, &rig.error);
    if (!rc) rc = backup_run(&job, &rig.error);
    if (!rc) rc = backup_check_writer(&job, &rig.error);
    (void)snprintf(b.taken, sizeof b.taken, "%s", job.record.snapshot ? job.record.snapshot : "");
    backup_job_free(&job);
    backup_home_free(&home);
    backup_request_free(&b.request);
    b.request = (struct backup_request){0};
    b.waits_left = 0;
    b.features = (struct bucket_features){0};
    b.which = 0;
    b.home = NULL;
    return end(&top, rc);
}

/* ---- another machine ---- */

#define SHELL(command) assert_int_equal(system(command), 0) /* NOLINT(cert-env33-c) */

/* It has a path `a` and a home of its own, which wait in the folder `other`.  The other paths are shared. */
static inline void swap_machines(void)
{
    assert_false(renameat2(AT_FDCWD, "a", AT_FDCWD, "other/a", RENAME_EXCHANGE) ||
                 renameat2(AT_FDCWD, "home", AT_FDCWD, "other/home", RENAME_EXCHANGE));
}

static struct {
    struct backup_request request; /* of its next backup */
    char taken[BUCKET_SNAPSHOT_NAME_MAX + 1];
    int rc;
} rival;

/* The server's own backup may be waiting meanwhile. */
static inline int back_up_other(enum backup_kind kind, const char *names)
{
    static __typeof__(t) waiting_t;
    static __typeof__(b) waiting_b;
    waiting_t = t;
    waiting_b = b;
    b.request = rival.request;
    b.request.named.restic = b.restic != NULL;
    b.restic = b.other_restic;
    b.waits_left = 0;
    b.side = 2;
    t.side = &rig.sides[b.side];
    swap_machines();
    rival.rc = back_up(kind, names);
    swap_machines();
    side_stop(t.side);
    rival.request = (struct backup_request){0};
    memcpy(rival.taken, b.taken, sizeof rival.taken);
    t = waiting_t;
    b = waiting_b;
    return rival.rc;
}

/* ---- the owner ---- */

static inline int load_standard(void *self, struct dsdn_text *bytes, struct dsdn_error *error)
{
    (void)self;
    dsdn_text_put(bytes, b.standard, b.standard_len);
    return dsdn_text_status(bytes, error);
}

static inline int save_standard(void *self, struct dsdn_view bytes, struct dsdn_error *error)
{
    (void)self;
    if (b.is_broke) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the balance is too low");
    memcpy(b.standard, bytes.bytes, b.standard_len = bytes.len);
    b.saves++;
    return DSDN_OK;
}

/* Without a target, it checks. */
static inline int restore_part(const char *folder, const char *target)
{
    static const struct standard_store store = {NULL, load_standard, save_standard};
    const struct backup_home home = {.dir = "new", .bucket = BUCKET};
    struct folder_place top;
    struct backup_check c = {.choice = {.f = &t.f,
                                        .top = &top,
                                        .home = &home,
                                        .now_ms = rig.net->time_ms,
                                        .is_delegated = b.enrolled_ms,
                                        .lock_s = b.demanded_s},
                             .restic = b.restic,
                             .store = b.has_server_key ? NULL : &store,
                             .enrolled_ms = b.enrolled_ms,
                             .accepts = b.accepts};
    struct backup_night *night = &c.choice.night;
    int rc = start_reading(&top);
    const bool has_at = b.at_ms || b.at_name;
    if (!rc && has_at) rc = backup_choose_at(&c.choice, b.at_name, b.at_ms, &rig.error);
    b.at_name = NULL;
    if (!rc && !has_at) rc = target ? backup_choose(&c.choice, &rig.error) : backup_check(&c, &rig.error);
    (void)snprintf(b.chosen, sizeof b.chosen, "%s", night->name ? night->name : "");
    b.locked_ms = night->locked_ms;
    b.restored_files = c.restored_files;
    b.accepts = false;
    b.demanded_s = 0;
    if (!rc && target)
        rc = backup_restore(&(struct backup_source){&t.f, &night->state, b.chosen, folder, b.restic, 0},
                            target, &rig.error);
    if (!rc && target && !has_at) backup_warn_of_weakening(&c);
    backup_check_free(&c);
    folder_release(&top);
    return rc ? rc : folder_check_complete(&t.f, &rig.error);
}

static inline int check(void)
{
    return restore_part("", NULL);
}

static inline int restore(void)
{
    RIG_OK(dsdn_remove_tree("out", &rig.error));
    return restore_part("", "out");
}

static inline int accept_backup(void)
{
    b.accepts = true;
    return check();
}

/* ---- what anybody with the key can do ---- */

/* `path` is absolute, or "" for the whole bucket. */
static inline void open_in_bucket(const char *path, struct folder_place *place)
{
    struct folder_bucket bucket = {.settings.name = "safe"};
    char address[3 * PATH_MAX];
    start_process(0);
    RIG_OK(backup_find_target(&t.f, &bucket, place, &rig.error));
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s%s", place->name, path);
    folder_release(place);
    RIG_OK(folder_resolve(&t.f, address, 0, place, &rig.error));
}

static inline void remove_path_from_bucket(const char *path)
{
    struct folder_place place;
    open_in_bucket(path, &place);
    RIG_OK(end(&place, place.exists ? folder_remove(&t.f, &place, &rig.error) : DSDN_OK));
}

static inline void remove_from_bucket(const char *name)
{
    remove_path_from_bucket(FULL(name));
}

/* As `bucket set` does.  The options of a backup only raise it. */
static inline void set_redundancy(uint8_t copies, struct bucket_erasure erasure)
{
    const struct bucket_settings settings = {.copies = copies, .features.erasure = erasure};
    struct folder_place top;
    open_in_bucket("", &top);
    RIG_OK(bucket_configure(top.bucket, BUCKET_SET_COPIES | BUCKET_SET_ERASURE, &settings, NULL, &rig.error));
    RIG_OK(end(&top, DSDN_OK));
}

/* A snapshot that is named like a backup.  If time_ms is not 0, its record says that it was made then. */
static inline void forge_snapshot(uint64_t lock_s, uint64_t time_ms)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct backup_record record = {0};
    struct folder_place top;
    open_in_bucket("", &top);
    RIG_OK(backup_record_read(&t.f, top.bucket, &record, &rig.error));
    backup_name_write(rig.net->time_ms, (struct backup_label){record.plan.keep_ms, true}, name);
    free(record.snapshot);
    record.snapshot = strdup(name);
    for (size_t i = 0; i < record.result_cnt; i++) record.results[i].time_ms = time_ms;
    if (time_ms) RIG_OK(backup_record_replace(&t.f, top.bucket, &record, NULL, &rig.error));
    backup_record_free(&record);
    RIG_OK(lock_s ? lock_snapshot(&top, name, lock_s, &rig.error)
                  : bucket_snapshot_create(top.bucket, name, NULL, &rig.error));
    RIG_OK(end(&top, DSDN_OK));
}

/* ---- losses ---- */

/* The nodes lose a pack or a volume for good. */
static inline void lose(struct fake_row *row)
{
    rig.loses_data = true;
    row->pushed = 0;
    row->pack.live = 0;
    if (row->key.kind == FAKE_PACK) row->blob = NULL;
}

/* As when other data has taken its place. */
static inline void empty_cache(void)
{
    side_stop(t.side);
    RIG_OK(dsdn_remove_tree("spool/cache", &rig.error));
}

/* ---- trees ---- */

static inline int hash_node(const char *path, const struct stat *st, int type, struct FTW *at)
{
    char text[2 * PATH_MAX];
    (void)type, (void)at;
    int len = snprintf(text, sizeof text, "%s %o %u %u %lld.%ld %lu %lu", path + b.tree_skip, st->st_mode,
                       st->st_uid, st->st_gid, (long long)st->st_mtim.tv_sec, st->st_mtim.tv_nsec,
                       (unsigned long)st->st_nlink, (unsigned long)st->st_rdev);
    uint32_t hash = dsdn_crc32c(0, text, (size_t)len);
    if (S_ISLNK(st->st_mode)) hash = dsdn_crc32c(hash, text, (size_t)readlink(path, text, sizeof text));
    int fd = S_ISREG(st->st_mode) ? open(path, O_RDONLY) : -1;
    for (ssize_t got; fd >= 0 && (got = read(fd, text, sizeof text)) > 0;)
        hash = dsdn_crc32c(hash, text, (size_t)got);
    b.tree_hash += hash;
    return fd < 0 ? 0 : close(fd);
}

/* Of names, types, modes, owners, times, numbers of links and contents.  0: it does not exist. */
static inline uint64_t hash_tree(const char *path)
{
    b.tree_hash = 0;
    b.tree_skip = strlen(path);
    return nftw(path, hash_node, 8, FTW_PHYS) ? 0 : b.tree_hash;
}

static inline void write_at(const char *path, off_t offset, size_t len, char filler)
{
    char *bytes = malloc(len);
    int fd = open(path, O_WRONLY | O_CREAT, 0644);
    if (!bytes || fd < 0) abort();
    assert_int_equal(pwrite(fd, memset(bytes, filler, len), len, offset), len);
    free(bytes);
    close(fd);
}

#endif
