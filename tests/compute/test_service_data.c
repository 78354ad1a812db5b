/* A service's description, its log, and its /data in a bucket that two nodes share. */
#include "products/compute/service/data.h"
#include "products/compute/service/output.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"
#include "tests/support/space_rig.h"

#include <sys/param.h>
#include <sys/stat.h>

enum { BLOCK = DSDN_GUEST_BLOCK, FILE_MAX = 4 * BLOCK, FILES = 4, LIMIT = 2 << 20, ROUNDS = 30 };

static const char *const NAMES[FILES] = {"db", "db-wal", "caf\xe9", "\377cservice-lease"};

static struct file {
    struct dsdn_guest_entry entry; /* mode 0: it does not exist */
    uint8_t bytes[FILE_MAX];
} files[FILES];

static struct service_save *save;
static uint64_t seed = 1;

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)(test_random(&seed) >> 32) % limit;
}

static struct service_lease_state lease_of(struct side *s)
{
    struct service_lease_state state;
    RIG_OK(service_lease_read(s->bucket, &state, &rig.error));
    return state;
}

static void claim(struct side *s)
{
    struct service_lease_change change = {.lease = lease_of(s).spooled};
    change.lease.term++;
    change.lease.holder[0] = s->options.writer.id[0];
    RIG_OK(service_lease_write(s->bucket, &change, &rig.error));
}

static struct side *start_active(void)
{
    struct side *s = side_start(0);
    memset(files, 0, sizeof files);
    claim(s);
    side_flush(s);
    return s;
}

static int take(uint8_t type, const void *head, size_t head_len, const void *rest, size_t len)
{
    static uint8_t bytes[DSDN_GUEST_RECORD_MAX];
    bool busy;
    int rc;
    memcpy(bytes, head, head_len);
    memcpy(bytes + head_len, rest, len);
    RIG_AWAIT(rc, service_save_take(save, (struct service_record){type, {bytes, head_len + len}}, &busy,
                                    &rig.error));
    return rc;
}

static int take_entry(struct dsdn_guest_entry entry, const char *path)
{
    return take(DSDN_GUEST_RECORD_ENTRY, &entry, sizeof entry, path, strlen(path));
}

static void begin(struct side *s, bool full)
{
    save = service_save_new(s->bucket, lease_of(s).spooled.usage, LIMIT, full);
    if (full) memset(files, 0, sizeof files);
}

static void delete_file(unsigned n)
{
    RIG_OK(take(DSDN_GUEST_RECORD_DELETED, "", 0, NAMES[n], strlen(NAMES[n])));
    memset(&files[n], 0, sizeof files[n]);
}

/* `blocks` has a bit for each that is written. */
static void change_file(unsigned n, uint32_t mode, uint32_t size, unsigned blocks)
{
    struct file *f = &files[n];
    if ((f->entry.mode ^ mode) & S_IFMT) delete_file(n);
    f->entry =
        (struct dsdn_guest_entry){.size = size, .mtime_ns = (int64_t)test_random(&seed) / 4, .mode = mode};
    memset(f->bytes + size, 0, FILE_MAX - size);
    RIG_OK(take_entry(f->entry, NAMES[n]));
    for (uint32_t i = 0, at = 0; at < size; i++, at += BLOCK) {
        if (!(blocks >> i & 1)) continue;
        memset(f->bytes + at, (int)draw(255) + 1, MIN(BLOCK, size - at));
        RIG_OK(take(DSDN_GUEST_RECORD_BLOCK, &i, sizeof i, f->bytes + at, MIN(BLOCK, size - at)));
    }
}

static uint32_t end(struct side *s)
{
    struct service_lease_change change = {.lease = lease_of(s).spooled};
    RIG_OK(take(DSDN_GUEST_RECORD_END, "", 0, "", 0));
    service_save_result(save, &change);
    RIG_OK(service_lease_write(s->bucket, &change, &rig.error));
    service_save_free(save);
    return change.file_cnt;
}

/* A restore that succeeds must give `files`. */
static int restore(struct side *s, struct service_usage usage)
{
    static struct file got[FILES];
    struct service_restore *r = service_restore_new(s->bucket, usage);
    struct service_record record = {0};
    int rc = DSDN_OK;
    memset(got, 0, sizeof got);
    for (unsigned n = 0; !rc && record.type != DSDN_GUEST_RECORD_END;) {
        RIG_AWAIT(rc, service_restore_next(r, &record, &rig.error));
        const struct dsdn_view v = record.bytes;
        if (!rc && record.type == DSDN_GUEST_RECORD_BLOCK)
            memcpy(got[n].bytes + (size_t)dsdn_load32(v.bytes) * BLOCK, v.bytes + 4, v.len - 4);
        if (rc || record.type != DSDN_GUEST_RECORD_ENTRY) continue;
        const struct dsdn_view path = {v.bytes + sizeof got->entry, v.len - sizeof got->entry};
        for (n = 0; bucket_key_compare(path, bucket_key_of(NAMES[n]));) assert_in_range(++n, 0, FILES - 1);
        memcpy(&got[n].entry, v.bytes, sizeof got->entry);
    }
    service_restore_free(r);
    assert_true(rc || !memcmp(got, files, sizeof got));
    return rc;
}

static void expect_files(struct side *s)
{
    RIG_OK(restore(s, lease_of(s).spooled.usage));
}

static void random_changes_survive_moves_and_restarts(void **unused)
{
    struct side *s = start_active();
    (void)unused;
    side_start(1);
    seed = test_environment("DSDN_SEED");
    print_message("seed %llu\n", (unsigned long long)seed);
    for (unsigned long round = 0; round < ROUNDS * test_scale(); round += test_stride()) {
        begin(s, !draw(8));
        for (unsigned n = 0; n < FILES; n++) {
            unsigned what = draw(10);
            if (what == 0) delete_file(n);
            if (what == 1) change_file(n, S_IFDIR | 0750, 0, 0);
            if (what == 2) change_file(n, S_IFLNK | 0777, 1 + draw(100), 1);
            if (what > 4)
                change_file(n, S_IFREG | draw(01000), draw(2) ? draw(5) * BLOCK : draw(FILE_MAX), draw(16));
        }
        end(s);
        if (!draw(3)) {
            side_flush(s);
            s = &rig.sides[s == rig.sides];
            claim(s);
        } else if (!draw(3)) {
            RIG_OK(space_reached(s->space, NULL, space_serial(s->space), BUCKET_SPOOL, &rig.error));
            side_stop(s);
            side_start((int)(s - rig.sides));
        }
        expect_files(s);
    }
}

static void a_save_stores_only_what_changed(void **unused)
{
    struct space_status before, after;
    struct side *s = start_active();
    (void)unused;
    begin(s, false);
    change_file(0, S_IFREG | 0600, FILE_MAX, 15);
    end(s);
    side_flush(s);
    space_status(s->space, NULL, &before);
    begin(s, false);
    change_file(0, S_IFREG | 0600, FILE_MAX, 4);
    assert_int_equal(end(s), 1);
    side_flush(s);
    space_status(s->space, NULL, &after);
    assert_in_range(after.packs.stored_bytes - before.packs.stored_bytes, BLOCK, BLOCK + 8192);
    begin(s, false);
    assert_int_equal(end(s), 0);
}

static void a_deposed_node_changes_nothing(void **unused)
{
    struct side *old = start_active(), *standby = side_start(1);
    (void)unused;
    old->writer->held_back = true;
    for (unsigned n = 0; n < 2; n++) {
        begin(old, false);
        change_file(n, S_IFREG | 0600, 10, 1);
        end(old);
    }
    claim(standby);
    side_flush(standby);
    old->writer->held_back = false;
    rig_turns(80);
    memset(files, 0, sizeof files);
    expect_files(old);
    expect_files(standby);
    assert_int_equal(lease_of(old).spooled.term, 2);
    assert_int_equal(bucket_writable(old->bucket, 1, NULL), DSDN_E_LOCKED);
}

static void a_claim_loses_against_an_earlier_save(void **unused)
{
    struct side *active = start_active(), *standby = side_start(1);
    (void)unused;
    standby->writer->held_back = true;
    claim(standby);
    assert_int_equal(lease_of(standby).published.term, 1);
    begin(active, false);
    change_file(0, S_IFREG | 0600, 10, 1);
    end(active);
    side_flush(active);
    standby->writer->held_back = false;
    rig_turns(80);
    assert_int_equal(lease_of(standby).spooled.term, 1);
    RIG_OK(bucket_writable(active->bucket, 1, &rig.error));
    expect_files(standby);
}

static void a_question_lasts_until_the_lease_is_written(void **unused)
{
    struct side *active = start_active(), *standby = side_start(1);
    uint8_t kept[SERVICE_DESCRIPTION_MAX];
    size_t len;
    (void)unused;
    for (int i = 0; i < 2; i++) {
        struct service_lease_change change = {.lease = lease_of(active).spooled,
                                              .kept[SERVICE_KEPT_NEWEST] = bucket_key_of("signed")};
        change.lease.alone = true;
        RIG_OK(service_lease_write(active->bucket, &change, &rig.error));
        side_flush(active);
        const struct service_lease_state state = lease_of(standby);
        assert_false(state.asked || state.asking);
        RIG_OK(service_lease_ask(standby->bucket, &state.published, &rig.error));
        assert_true(lease_of(standby).asking && !lease_of(standby).asked);
        side_flush(standby);
        assert_true(lease_of(active).asked);
    }
    RIG_OK(service_lease_description(standby->bucket, SERVICE_KEPT_NEWEST, kept, &len, &rig.error));
    assert_true(len == 6 && !memcmp(kept, "signed", len));
}

static void a_failed_read_is_never_an_empty_folder(void **unused)
{
    struct side *active = start_active();
    (void)unused;
    begin(active, false);
    change_file(0, S_IFREG | 0600, FILE_MAX, 15);
    change_file(1, S_IFREG | 0600, FILE_MAX, 15);
    end(active);
    side_flush(active);
    struct side *standby = side_start(1);
    const struct service_usage usage = lease_of(standby).published.usage;
    rig.net->nodes_away = true;
    assert_int_equal(restore(standby, usage), DSDN_E_IO);
    fake_end_lease(rig.net, rig.key.public_key);
    assert_int_equal(restore(standby, usage), DSDN_E_INCOMPLETE);
}

static void bad_changes_are_refused(void **unused)
{
    static const char *const paths[] = {"", "/a", "a/", "a//b", ".", "a/../b"};
    const struct dsdn_guest_entry file = {.size = 1, .mode = S_IFREG};
    (void)unused;
    begin(start_active(), false);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        assert_int_equal(take_entry(file, paths[i]), DSDN_E_MALFORMED);
    assert_int_equal(take_entry((struct dsdn_guest_entry){.mode = S_IFCHR}, "a"), DSDN_E_MALFORMED);
    assert_int_equal(take_entry((struct dsdn_guest_entry){.size = LIMIT + 1, .mode = S_IFREG}, "a"),
                     DSDN_E_TOO_LARGE);
    assert_int_equal(take(DSDN_GUEST_RECORD_BLOCK, "\0\0\0", 4, "x", 1), DSDN_E_MALFORMED);
    RIG_OK(take_entry(file, "..."));
    assert_int_equal(take(DSDN_GUEST_RECORD_BLOCK, "\1\0\0", 4, "x", 1), DSDN_E_MALFORMED);
    assert_int_equal(take(DSDN_GUEST_RECORD_BLOCK, "\0\0\0", 4, "xy", 2), DSDN_E_MALFORMED);
    RIG_OK(take(DSDN_GUEST_RECORD_BLOCK, "\0\0\0", 4, "x", 1));
    assert_int_equal(take(DSDN_GUEST_RECORD_BLOCK, "\0\0\0", 4, "x", 1), DSDN_E_MALFORMED);
    rig.net->too_poor = true;
    assert_int_equal(take(DSDN_GUEST_RECORD_END, "", 0, "", 0), DSDN_E_INCOMPLETE);
    service_save_free(save);
}

static void only_the_owner_and_the_nodes_read_a_description(void **unused)
{
    static const uint8_t genesis[32] = {1}, other[32] = {2}, secrets[] = "TOKEN=swordfish";
    static uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    struct service_header header = {.name = "shop", .generation = 7, .place_cnt = 2};
    struct service_body body = {
        .manifest = bucket_key_of("image"), .secrets = {secrets, sizeof secrets}, .memory_mb = 256};
    struct service_description *d;
    struct dsdn_sign_key keys[4];
    struct dsdn_view sealed = {bytes, 0};
    (void)unused;
    for (uint8_t i = 0; i < 4; i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    for (int i = 0; i < 2; i++) memcpy(header.places[i].node, keys[1 + i].public_key, 32);
    RIG_OK(service_description_seal(&header, &body, genesis, keys, bytes, &sealed.len, &rig.error));
    assert_null(memmem(bytes, sealed.len, "swordfish", 9));
    for (int i = 0; i < 4; i++) {
        RIG_OK(service_description_open(sealed, genesis, &keys[i], &d, &rig.error));
        assert_true(d->header.generation == 7 && d->has_body == (i < 3));
        assert_true(i == 3 || (service_same_program(&d->body, &body) && d->body.probe_s == 30 &&
                               d->body.save_s == 60 && !d->body.is_public));
        service_description_free(d);
    }
    assert_int_equal(service_description_open(sealed, other, keys, &d, NULL), DSDN_E_SIGNATURE);
    for (size_t at = 0; at < sealed.len; at += 5 * test_stride()) {
        assert_true(service_description_open((struct dsdn_view){bytes, at}, genesis, &keys[3], &d, NULL));
        bytes[at] ^= 1;
        assert_true(service_description_open(sealed, genesis, &keys[3], &d, NULL));
        bytes[at] ^= 1;
    }
    body.manifest = (struct dsdn_view){bytes, sizeof bytes};
    assert_int_equal(service_description_seal(&header, &body, genesis, keys, bytes, &sealed.len, NULL),
                     DSDN_E_TOO_LARGE);
}

static void a_status_reaches_the_terminal_as_text(void **unused)
{
    struct service_status sent = {.probe = {SERVICE_SERVING, 3, 9, true}, .saved_ms = 5, .failure = "a\033b"},
                          got;
    uint8_t bytes[SERVICE_STATUS_MAX];
    size_t len = service_status_encode(&sent, bytes);
    (void)unused;
    assert_false(service_status_decode((struct dsdn_view){bytes, len - 1}, &got));
    assert_true(service_status_decode((struct dsdn_view){bytes, len}, &got));
    assert_true(got.saved_ms == 5 && got.probe.generation == 9 && got.probe.faulty);
    assert_string_equal(got.failure, "a?b");
    assert_string_equal(got.unsafe, "");
    assert_true(service_status_decode((struct dsdn_view){bytes, len - 15}, &got)); /* as release 0.5.0 sends it */
    assert_non_null(strstr(got.unsafe, "does not wait for the standby"));
    assert_int_equal(
        service_choose((struct service_probe[]){got.probe, {.role = SERVICE_STARTING, .term = 4}}, 2), 1);
    assert_int_equal(
        service_choose((struct service_probe[]){got.probe, {.role = SERVICE_STANDBY, .term = 4}}, 2), 0);
}

static void the_log_keeps_its_newest_whole_lines(void **unused)
{
    enum { LINE = 1000, LINES = 2500, KEPT = SERVICE_OUTPUT_MAX / LINE };
    static struct service_output output;
    static char text[SERVICE_OUTPUT_MAX];
    uint64_t position = 0;
    size_t len = 0;
    (void)unused;
    for (int i = 0; i < LINES; i++) {
        snprintf(text, sizeof text, "%-*d", LINE - 1, i);
        service_output_add_line(&output, text);
    }
    for (struct dsdn_view v; (v = service_output_peek(&output, &position)).len;
         position += v.len, len += v.len)
        memcpy(text + len, v.bytes, v.len);
    assert_int_equal(len, KEPT * LINE);
    for (long i = 0; i < KEPT; i++) assert_int_equal(strtol(text + i * LINE, NULL, 10), LINES - KEPT + i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(random_changes_survive_moves_and_restarts),
        RIG_TEST(a_save_stores_only_what_changed),
        RIG_TEST(a_deposed_node_changes_nothing),
        RIG_TEST(a_claim_loses_against_an_earlier_save),
        RIG_TEST(a_question_lasts_until_the_lease_is_written),
        RIG_TEST(a_failed_read_is_never_an_empty_folder),
        RIG_TEST(bad_changes_are_refused),
        RIG_TEST(only_the_owner_and_the_nodes_read_a_description),
        RIG_TEST(a_status_reaches_the_terminal_as_text),
        RIG_TEST(the_log_keeps_its_newest_whole_lines),
    };
    return RIG_RUN_LAYOUTS(tests, 1 << 20);
}
