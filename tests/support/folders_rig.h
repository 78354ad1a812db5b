/* folders_rig.h: the calls of products/storage/client/folders/ as whole commands, in a scratch directory and on a fake network.  Static functions only. */
#ifndef DSDN_TESTS_FOLDERS_RIG_H
#define DSDN_TESTS_FOLDERS_RIG_H

#include "products/storage/client/folders/private.h"
#include "tests/support/space_rig.h"

#include <errno.h>

static struct {
    struct folders f;
    struct folder_options options;
    struct folder_bucket bucket;
    struct side *side;
    char events[1 << 16], listing[4096];
    int syncs, turns_left; /* turns_left: until the command is cancelled; 0: never */
    const char *home;      /* NULL: each copy is a plain mirror, as with --force */
    bool sync_fails;
    void (*on_fund)(void), (*on_turn)(void);
} t;

/* ---- the host ---- */

static inline int on_wait(void *self, struct dsdn_error *error)
{
    (void)self;
    if (rig.net->state.sequence > 500) fail_msg("still waiting: %s", error->message);
    bool served = fake_serve(rig.net);
    if (!space_step(t.f.space, rig.now_ms, rig.net->time_ms) && !served) rig_turn();
    return DSDN_OK;
}

static inline int on_turn(void *self, struct dsdn_error *error)
{
    (void)self;
    if (t.on_turn) t.on_turn();
    if (t.turns_left && !--t.turns_left) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
    rig_step();
    return DSDN_OK;
}

static inline int on_fund(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    (void)self, (void)bytes, (void)files, (void)settings, (void)error;
    if (t.on_fund) t.on_fund();
    return DSDN_OK;
}

static inline int on_flush(void *self, struct dsdn_error *error)
{
    (void)self;
    return space_reached(t.f.space, NULL, space_serial(t.f.space), BUCKET_LOG, error);
}

static inline void on_event(void *self, const struct folder_event *e)
{
    size_t len = strlen(t.events);
    (void)self;
    (void)snprintf(t.events + len, sizeof t.events - len, "%c:%s ", "UDTXMFW"[e->action], e->name);
}

static inline void on_progress(void *self, uint64_t done, uint64_t total)
{
    (void)self, (void)done, (void)total;
}

static inline void use_side(int number)
{
    t.side = &rig.sides[number];
    if (!t.side->space) RIG_OK(side_try_start(t.side));
}

static inline int setup(void **state)
{
    rig_setup(state);
    memset(&t, 0, sizeof t);
    umask(022);
    t.bucket.settings = (struct bucket_settings){.enc = DSDN_FILE_XCHACHA, .copies = 3};
    t.options.replaces = true;
    assert_int_equal(chdir(rig.dir.text), 0);
    use_side(0);
    return 0;
}

/* ---- commands ---- */

static inline int begin(const char *address, unsigned flags, struct folder_place *place)
{
    t.f = (struct folders){.space = t.side->space,
                           .key = &rig.key,
                           .home = t.home ? t.home : "in/home",
                           .host = {.wait = on_wait, .turn = on_turn, .fund = on_fund, .flush = on_flush, .event = on_event, .progress = on_progress},
                           .options = t.options};
    t.f.options.force |= !t.home;
    *t.events = 0;
    return folder_resolve(&t.f, address, flags, place, &rig.error);
}

static inline int end(struct folder_place *place, int rc)
{
    if (!rc) rc = folder_finish(&t.f, &rig.error);
    folder_release(place);
    return rc ? rc : folder_check_complete(&t.f, &rig.error);
}

static inline int up(const char *path, const char *address)
{
    struct folder_place place;
    int rc = begin(address, FOLDER_PREFIX | FOLDER_NEW, &place);
    return end(&place, rc ? rc : folder_send(&t.f, &(struct folder_source){path, "", -1}, 1, &place, &t.bucket, &rig.error));
}

static inline int down(const char *address, const char *path)
{
    struct folder_place place;
    int rc = begin(address, FOLDER_PREFIX, &place);
    return end(&place, rc ? rc : folder_receive(&t.f, &place, path, &rig.error));
}

static inline int move(const char *from, const char *to)
{
    struct folder_place a, b;
    RIG_OK(begin(to, 0, &b));
    RIG_OK(begin(from, 0, &a));
    int rc = folder_move(&t.f, &a, &b, &rig.error);
    folder_release(&b);
    return end(&a, rc);
}

static inline int add_name(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    size_t len = strlen(t.listing);
    (void)self, (void)entry, (void)error;
    (void)snprintf(t.listing + len, sizeof t.listing - len, "%s ", file->name);
    return DSDN_OK;
}

static inline const char *list(const char *address, bool recursive)
{
    struct folder_place place;
    *t.listing = 0;
    RIG_OK(begin(address, 0, &place));
    RIG_OK(folder_list(&t.f, &place, recursive, add_name, NULL, &rig.error));
    folder_release(&place);
    return t.listing;
}

/* ---- files ---- */

static inline void put(const char *path, const char *text)
{
    char dir[PATH_MAX];
    for (const char *slash = path; (slash = strchr(slash, '/')); slash++) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(slash - path), path);
        assert_true(mkdir(dir, 0755) == 0 || errno == EEXIST);
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0 && fclose(file) == 0);
}

static inline void set_time(const char *path, time_t seconds, long ns)
{
    assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[]){{seconds, ns}, {seconds, ns}}, 0), 0);
}

static inline const char *content(const char *path)
{
    static char text[4096];
    FILE *file = fopen(path, "r");
    if (!file) return "(missing)";
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    (void)fclose(file);
    return text;
}

static inline struct stat status_of(const char *path)
{
    struct stat st = {.st_mode = 0};
    (void)lstat(path, &st);
    return st;
}

static inline size_t count_entries(const char *path)
{
    size_t cnt = 0;
    DIR *dir = opendir(path);
    assert_non_null(dir);
    while (readdir(dir)) cnt++;
    closedir(dir);
    return cnt - 2;
}

static inline void put_many(int cnt)
{
    for (int i = 0; i < cnt; i++) {
        char path[32];
        (void)snprintf(path, sizeof path, "in/%04d", i);
        put(path, path);
    }
}

/* Writes a key as another program might. */
static inline void plant(const char *key, const char *text, const char *mode)
{
    struct bucket_entry *e;
    struct bucket *b = rig.sides[0].bucket;
    rig_put(b, key, text);
    RIG_OK(bucket_get(b, bucket_key_of(key), &e, &rig.error));
    const struct bucket_attribute attribute = {FOLDER_MODE, mode};
    e->attributes = &attribute;
    e->attribute_cnt = mode != NULL;
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = e}, 1, 0, NULL, &rig.error));
    free(e);
}

static inline void open_test_bucket(void)
{
    side_stop(t.side);
    side_start(0);
}

#endif
