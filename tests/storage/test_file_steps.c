/* link: --wrap=dsdn_client_fetch --wrap=dsdn_client_stop */
/* Uploads, downloads and fetches of objects, one step at a time: their times, their refusals, and what they report. */
#include "tests/support/files_util.h"

#include "products/storage/files/object_fetch.h"
#include "sinks/unicode/unicode.h"
#include <sys/stat.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND, LARGE = DSDN_FILE_INSIDE + 1 };

static struct {
    struct path folder, journal, copy;
    struct net *n;
    struct dsdn_upload *upload;
    struct dsdn_upload_options options;
    struct dsdn_upload_seen seen; /* what the log says of every chunk */
    uint32_t bundles;
    int submit_result;
} t;

static int begin(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    t.folder = scratch_make();
    t.journal = sub(&t.folder, "journal");
    t.copy = sub(&t.folder, "copy");
    t.n = net_new(3, LARGE, 1);
    t.n->now_ms = 5 * SECOND;
    t.options = upload_options(t.n, &dsdn_io_system, t.journal.text, DSDN_FILE_XCHACHA);
    t.seen = (struct dsdn_upload_seen){.node_cnt = 2, .node = {{1}, {2}, {3}}};
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_upload_free(t.upload);
    net_free(t.n);
    scratch_remove(&t.folder);
    return 0;
}

static void expect_refusal(int rc, int code, const char *reason)
{
    assert_int_equal(rc, code);
    if (!strstr(error.message, reason)) fail_msg("'%s' lacks '%s'", error.message, reason);
}

/* ---- uploads to a log that the test speaks for ---- */

static int look_as_told(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk, struct dsdn_upload_seen *seen, struct dsdn_error *e)
{
    (void)self, (void)object, (void)chunk, (void)e;
    *seen = t.seen;
    return DSDN_OK;
}

static int count_bundle(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *e)
{
    (void)self, (void)bundle, (void)len, (void)e;
    t.bundles++;
    return t.submit_result;
}

static int open_upload(const struct dsdn_upload_options *options)
{
    struct dsdn_upload_world world = upload_world(t.n);
    world.look = look_as_told;
    world.submit = count_bundle;
    dsdn_upload_free(t.upload);
    t.n->parcel_cnt = 0;
    return dsdn_upload_open(options, &world, &t.upload, &error);
}

static int try_after(uint64_t ms)
{
    enum dsdn_upload_next next;
    t.n->now_ms += ms;
    return upload_drive(t.n, t.upload, 0, &next);
}

static void after(uint64_t ms)
{
    must(try_after(0)); /* a change of the state is seen by one step, and acted on by the next */
    must(try_after(ms));
    must(try_after(0));
}

static void start_small_upload(void)
{
    t.n->size = 100;
    must(open_upload(&t.options));
    after(0);
}

/* Ends the one parcel that is under way, and returns its node. */
static uint8_t answer(int code)
{
    assert_int_equal(t.n->parcel_cnt, 1);
    const struct dsdn_upload_parcel parcel = t.n->parcel[--t.n->parcel_cnt];
    dsdn_upload_sent(t.upload, parcel.chunk.index, code);
    after(0);
    return parcel.node[0];
}

static void expect_parcel_after(uint64_t ms, uint64_t tolerance_ms)
{
    after(ms - 1);
    assert_int_equal(t.n->parcel_cnt, 0);
    after(1 + tolerance_ms);
    assert_int_equal(t.n->parcel_cnt, 1);
}

static struct dsdn_upload_status upload_status(void)
{
    struct dsdn_upload_status s;
    dsdn_upload_status(t.upload, &s);
    return s;
}

static void the_pause_doubles_each_time_that_all_nodes_have_failed(void **unused)
{
    static const uint64_t seconds[] = {1, 2, 4, 8, 16, 32, 64, 64};
    (void)unused;
    start_small_upload();
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        assert_true(t.n->parcel[0].others);
        assert_int_equal(answer(DSDN_E_NO_SPACE), 1);
        assert_int_equal(answer(DSDN_E_NO_SPACE), 2);
        assert_true(upload_status().full && !upload_status().away);
        expect_parcel_after(seconds[i] * SECOND, 0);
    }
}

static void the_last_node_that_may_answer_is_waited_for(void **unused)
{
    (void)unused;
    start_small_upload();
    answer(DSDN_E_AGAIN);
    answer(DSDN_E_AGAIN);
    after(SECOND);
    assert_true(upload_status().silent && upload_status().away);
    assert_false(t.n->parcel[0].others);
    answer(DSDN_OK);
    assert_false(upload_status().away);
}

static void a_chunk_that_does_not_go_live_is_sent_again_after_five_minutes(void **unused)
{
    (void)unused;
    t.seen.node_cnt = 1;
    start_small_upload();
    assert_false(t.n->parcel[0].others);
    answer(DSDN_OK);
    assert_int_equal(upload_status().phase, DSDN_UPLOAD_WAITING);
    expect_parcel_after(5 * MINUTE, 0);
    answer(DSDN_OK);

    must(open_upload(&t.options)); /* nobody knows any more who has it */
    assert_true(upload_status().resumed);
    expect_parcel_after(30 * SECOND, 0);
}

static void a_chunk_is_sent_again_at_once_if_the_log_assigns_it_to_others(void **unused)
{
    (void)unused;
    t.seen.node_cnt = 1;
    start_small_upload();
    answer(DSDN_OK);
    t.seen = (struct dsdn_upload_seen){.object = true, .declared = true, .assigned = 2, .node_cnt = 2, .node = {{2}, {1}}};
    after(SECOND);
    t.seen.assigned = 1; /* the plan still has the first node */
    after(SECOND);
    assert_int_equal(t.n->parcel_cnt, 0);
    t.seen.node_cnt = 1;
    after(SECOND);
    assert_int_equal(answer(DSDN_OK), 2);
}

static void a_public_chunk_that_came_early_is_sent_again_soon_after_its_assignment(void **unused)
{
    for (int is_public = 0; is_public < 2; is_public++, end(unused), begin(unused)) {
        if (is_public) t.options.enc = 0;
        t.seen.node_cnt = 1;
        start_small_upload();
        answer(DSDN_OK);
        after(MINUTE);
        t.seen.object = t.seen.declared = true;
        t.seen.assigned = 1;
        expect_parcel_after(is_public ? 30 * SECOND : 4 * MINUTE, 0);
        answer(DSDN_OK);
        expect_parcel_after(5 * MINUTE, 0);
    }
}

static void a_declaration_is_repeated_after_a_minute_until_the_log_has_it(void **unused)
{
    (void)unused;
    start_small_upload();
    after(MINUTE - 1);
    assert_int_equal(t.bundles, 1);
    after(SECOND);
    assert_int_equal(t.bundles, 2);
    t.seen.object = t.seen.declared = true;
    after(2 * MINUTE);
    assert_int_equal(t.bundles, 2);
    assert_int_equal(upload_status().declared, 1);
}

static void a_file_is_stored_with_the_last_copy_of_its_own_chunk(void **unused)
{
    (void)unused;
    t.seen = (struct dsdn_upload_seen){.live = 3}; /* of a chunk that is not ours */
    start_small_upload();
    assert_int_equal(upload_status().live, 0);
    t.seen = (struct dsdn_upload_seen){.object = true, .declared = true, .rf = 3, .live = 2, .lapse_ms = MINUTE + 1, .node_cnt = 1, .node = {{9}}};
    after(SECOND);
    const struct dsdn_upload_status s = upload_status();
    assert_true(s.phase == DSDN_UPLOAD_WAITING && s.sent == 1 && !s.stored && s.live == 2);
    assert_true(s.awaits && s.node[0] == 9 && s.lapse_min == 2);
    assert_int_equal(t.n->parcel_cnt, 0);
    t.seen.live = 3;
    after(0);
    assert_true(upload_status().phase == DSDN_UPLOAD_STORED && upload_status().stored == 1);
}

static void an_object_that_differs_from_the_upload_ends_it(void **unused)
{
    (void)unused;
    start_small_upload();
    t.seen = (struct dsdn_upload_seen){.object = true, .rf = 2};
    expect_refusal(try_after(SECOND), DSDN_E_EXISTS, "already stored with --copies 2, not 3");
    t.seen = (struct dsdn_upload_seen){.object = true, .rf = 3, .conflict = true};
    expect_refusal(try_after(SECOND), DSDN_E_EXISTS, "different content is already declared as chunk 0");
}

static void a_restart_waits_for_its_parcel_and_deletes_the_private_object(void **unused)
{
    (void)unused;
    start_small_upload();
    const struct dsdn_upload_status before = upload_status();
    dsdn_upload_restart(t.upload);
    after(0);
    assert_int_equal(t.bundles, 1);
    assert_int_equal(upload_status().phase, DSDN_UPLOAD_READING);
    answer(DSDN_OK);
    assert_int_equal(t.bundles, 3); /* the deletion, and the new declaration */
    assert_memory_not_equal(upload_status().object, before.object, 32);
    assert_int_equal(upload_status().changed, 0);
}

static void a_piece_goes_only_to_its_assigned_node_and_can_be_made_again(void **unused)
{
    static uint8_t bytes[LARGE];
    (void)unused;
    t.options.erasure = (struct dsdn_file_erasure){2, 1};
    t.options.rf = 1;
    t.options.chunk_bytes = 0;
    t.options.parallel = 16;
    must(open_upload(&t.options));
    after(0);
    assert_true(upload_status().coded && t.bundles == 1 && !t.n->parcel_cnt);
    t.seen.assigned = 1;
    after(SECOND);
    assert_int_equal(t.n->parcel_cnt, 2 + 3); /* the manifests and one stripe */
    for (uint32_t i = t.n->parcel_cnt; i--;) dsdn_upload_sent(t.upload, t.n->parcel[i].chunk.index, DSDN_OK);
    for (uint32_t i = t.n->parcel_cnt; i--;) {
        struct dsdn_file_chunk chunk = t.n->parcel[i].chunk;
        uint8_t hash[32];
        assert_true(dsdn_upload_make(t.upload, &chunk, bytes));
        dsdn_sha256(bytes, chunk.size, hash);
        assert_memory_equal(hash, chunk.content, 32);
        chunk.content[31] ^= 1;
        assert_false(dsdn_upload_make(t.upload, &chunk, bytes));
    }
    assert_false(dsdn_upload_make(t.upload, &(struct dsdn_file_chunk){.index = 5}, bytes));
}

static void options_are_checked_on_both_sides_of_their_limits(void **unused)
{
    static const uint8_t readers[DSDN_FILE_READERS_MAX][32];
    static char type[DSDN_FILE_TYPE_MAX + 2];
    static const struct {
        struct dsdn_upload_options options;
        const char *reason; /* NULL: accepted */
    } cases[] = {
        {{.rf = 16}, NULL},
        {{.rf = 0}, "1 to 16 copies"},
        {{.rf = 1, .erasure = {15, 1}}, NULL},
        {{.rf = 1, .erasure = {15, 2}}, "at most 16 pieces"},
        {{.rf = 1, .erasure = {0, 1}}, "at least 1+1"},
        {{.rf = 2, .erasure = {2, 1}}, "one copy of each piece"},
        {{.rf = 1, .erasure = {2, 1}, .chunk_bytes = DSDN_LEAF_BYTES}, "no fixed chunk size"},
        {{.rf = 1, .enc = DSDN_FILE_AES + 1}, "no cipher 3"},
        {{.rf = 1, .enc = DSDN_FILE_AES, .reader_cnt = 63}, NULL},
        {{.rf = 1, .enc = DSDN_FILE_AES, .reader_cnt = 64}, "at most 63 other readers"},
        {{.rf = 1, .reader_cnt = 1}, "a public file has none"},
        {{.rf = 1, .chunk_bytes = DSDN_CHUNK_MAX}, NULL},
        {{.rf = 1, .chunk_bytes = 2 * DSDN_CHUNK_MAX}, "a power of two"},
        {{.rf = 1, .chunk_bytes = DSDN_LEAF_BYTES / 2}, "a power of two"},
        {{.rf = 1, .chunk_bytes = 3 * DSDN_LEAF_BYTES}, "a power of two"},
        {{.rf = 1, .type = type + 1}, NULL},
        {{.rf = 1, .type = type}, "at most 127 characters"},
        {{.rf = 1, .type = " ~"}, NULL},
        {{.rf = 1, .type = "a\x1f"}, "printable ASCII"},
        {{.rf = 1, .type = "a\x7f"}, "printable ASCII"},
    };
    (void)unused;
    memset(type, 'x', sizeof type - 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_upload_options o = cases[i].options;
        o.io = t.options.io;
        o.journal = t.options.journal;
        o.genesis = t.options.genesis;
        o.key = t.options.key;
        o.name = t.options.name;
        o.readers = readers[0];
        if (cases[i].reason) expect_refusal(open_upload(&o), DSDN_E_USAGE, cases[i].reason);
        else must(open_upload(&o));
    }
    t.options.readers = readers[0];
    t.options.reader_cnt = 1;
    must(open_upload(&t.options));
    expect_refusal(try_after(0), DSDN_E_USAGE, "not an Ed25519 key");
}

static void a_journal_does_not_serve_another_cipher_code_or_set_of_readers(void **unused)
{
    (void)unused;
    t.options.rf = 1;
    t.options.chunk_bytes = 0;
    start_small_upload();
    struct dsdn_upload_options other = t.options;
    other.enc = DSDN_FILE_AES;
    expect_refusal(open_upload(&other), DSDN_E_USAGE, "another cipher");
    other = t.options;
    other.erasure = (struct dsdn_file_erasure){2, 1};
    expect_refusal(open_upload(&other), DSDN_E_USAGE, "another erasure code");
    other = t.options;
    other.readers = t.n->w->owner[1].key.public_key;
    other.reader_cnt = 1;
    expect_refusal(open_upload(&other), DSDN_E_USAGE, "another set of readers");
}

static void each_status_has_its_sentence(void **unused)
{
#define WAITING .phase = DSDN_UPLOAD_WAITING, .asked = true, .chunks = 5, .rf = 3, .node = {0xab}
#define NODE    "node ab00000000000000"
    static const struct {
        struct dsdn_upload_status status;
        const char *text;
    } cases[] = {
        {{.phase = DSDN_UPLOAD_READING, .asked = true, .read = 4, .size = 9}, "read 4 of 9 bytes"},
        {{.phase = DSDN_UPLOAD_SENDING, .read = 9, .size = 9}, "read 9 of 9 bytes"},
        {{.phase = DSDN_UPLOAD_SENDING, .asked = true, .sent = 1, .chunks = 5, .planned = 1}, "sent 1 of 5 chunks, next to a node"},
        {{.phase = DSDN_UPLOAD_SENDING, .asked = true, .rf = 3}, "stored 0 of 3, waiting for a node in any zone"},
        {{WAITING, .declared = 4}, "sent; waiting for the log to record the chunks (1 of 5 left)"},
        {{WAITING, .declared = 5, .coded = true, .stored = 2}, "stored 2 of 5 pieces, waiting for a node"},
        {{WAITING, .declared = 5, .coded = true, .awaits = true, .silent = true}, "stored 0 of 5 pieces, waiting for " NODE ", which does not respond"},
        {{WAITING, .declared = 5, .planned = 3, .live = 2, .awaits = true, .lapse_min = 7}, "stored 2 of 3, waiting for " NODE " to finish its copy"},
        {{WAITING, .declared = 5, .planned = 3, .live = 2, .awaits = true, .silent = true}, "stored 2 of 3, waiting for " NODE ", which does not respond"},
        {{WAITING, .declared = 5, .planned = 3, .live = 2, .awaits = true, .silent = true, .lapse_min = 7},
         "stored 2 of 3; " NODE " does not respond, and its copy will be reassigned in 7 min, even if this command exits"},
        {{WAITING, .declared = 5, .planned = 2, .live = 2}, "stored 2 of 3, waiting for a node in any zone"},
    };
    char said[200];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dsdn_upload_say(&cases[i].status, NULL, said, sizeof said);
        assert_string_equal(said, cases[i].text);
    }
}

static void a_declaration_that_was_not_taken_is_repeated_after_a_second(void **unused)
{
    (void)unused;
    t.submit_result = DSDN_E_AGAIN;
    start_small_upload();
    after(SECOND - 1);
    assert_int_equal(t.bundles, 1);
    after(1);
    assert_int_equal(t.bundles, 2);
}

static void a_chunk_without_a_node_is_tried_again_after_a_second(void **unused)
{
    (void)unused;
    t.seen.node_cnt = 0;
    start_small_upload();
    t.seen.node_cnt = 1;
    expect_parcel_after(SECOND, 0);
}

static void a_delivered_chunk_forgets_earlier_failures(void **unused)
{
    (void)unused;
    t.seen.node_cnt = 1;
    start_small_upload();
    for (int i = 0; i < 2; i++) {
        answer(DSDN_E_NO_SPACE);
        expect_parcel_after(SECOND, 0);
        answer(DSDN_OK);
        expect_parcel_after((uint64_t)5 * MINUTE, 0);
        assert_false(upload_status().full);
    }
}

/* A private object that the log lacks is declared, deleted and replaced.  A public one is only replaced. */
static void a_file_that_grew_between_two_runs_is_uploaded_anew(void **unused)
{
    (void)unused;
    for (t.options.enc = DSDN_FILE_PLAIN; t.options.enc <= DSDN_FILE_XCHACHA; t.options.enc++) {
        start_small_upload();
        t.n->size++;
        t.bundles = 0;
        must(open_upload(&t.options));
        after(0);
        assert_true(upload_status().changed == 1 && upload_status().size == 101);
        assert_int_equal(t.bundles, t.options.enc ? 3 : 1);
        must(unlink(t.journal.text));
    }
}

static void a_fixed_chunk_size_limits_the_size_of_a_file(void **unused)
{
    enum dsdn_upload_next next;
    (void)unused;
    t.options.enc = DSDN_FILE_PLAIN;
    for (uint64_t over = 0; over < 2; over++) {
        t.n->size = (uint64_t)(DSDN_FILE_CHUNKS_MAX - 1) * DSDN_LEAF_BYTES + over;
        must(open_upload(&t.options));
        assert_int_equal(dsdn_upload_step(t.upload, 0, &next, &error), over ? DSDN_E_TOO_LARGE : DSDN_OK);
    }
}

/* ---- what the state says ---- */

static struct dsdn_upload_seen seen_of(const struct dsdn_file_chunk *chunk)
{
    struct dsdn_upload_seen seen;
    dsdn_seen_upload(state(t.n->w), t.n->w->time_ms, t.n->w->owner[0].key.public_key, t.n->object, 2, chunk, &seen);
    return seen;
}

static void delete_object(void)
{
    t.n->w->owner[0].nonce = t.n->nonce++;
    net_event(t.n, &t.n->w->owner[0], dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = t.n->object});
    net_apply(t.n);
}

static void a_chunk_is_ours_only_with_the_same_size_content_and_root(void **unused)
{
    (void)unused;
    t.n->size = 100;
    upload_all(t.n, t.folder.text, DSDN_FILE_AES);
    const struct dsdn_row_object *o = dsdn_object_at(state(t.n->w), 0);
    const struct dsdn_file_chunk ours = t.n->held[0].chunk;
    assert_true(o->enc == DSDN_FILE_AES && !o->visibility && o->size == ours.size);
    const struct dsdn_upload_seen seen = seen_of(&ours);
    assert_true(seen.object && seen.declared && !seen.conflict && seen.rf == 3 && seen.live == 3 && seen.planned == 3 && !seen.node_cnt);
    for (int field = 0; field < 3; field++) {
        struct dsdn_file_chunk other = ours;
        other.size += field == 0;
        other.content[31] ^= field == 1;
        other.leaf_root[31] ^= field == 2;
        assert_true(seen_of(&other).conflict && !seen_of(&other).declared);
    }
    delete_object();
    assert_true(seen_of(&ours).deleted && !seen_of(&ours).object && seen_of(&ours).planned == 2);
    assert_memory_not_equal(seen_of(&ours).key, seen.key, 32); /* the next life has other keys */
}

/* ---- downloads ---- */

static struct dsdn_download *open_download(struct dsdn_download_options options)
{
    const struct dsdn_download_world world = download_world(t.n);
    struct dsdn_download *d;
    options.io = &dsdn_io_system;
    options.len = UINT64_MAX;
    memcpy(options.object, t.n->object, 32);
    must(dsdn_download_open(&options, &world, &d, &error));
    return d;
}

static int refuse_chunk_2(struct net *n, const struct dsdn_download_want *want)
{
    if (want->chunk.index != 2) return DSDN_OK;
    assert_int_equal(want->attempt, n->liar++);
    return DSDN_E_NOT_FOUND;
}

static void a_download_that_has_used_its_attempts_can_go_on(void **unused)
{
    uint64_t written, total;
    (void)unused;
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    for (uint32_t attempts = 0; attempts <= 3; attempts += 3) {
        struct dsdn_download *d = open_download((struct dsdn_download_options){.attempts = attempts, .parallel = 2});
        t.n->got_len = t.n->liar = 0;
        t.n->lie = refuse_chunk_2;
        expect_refusal(download_drive(t.n, d), DSDN_E_NOT_FOUND, "no node returned chunk 2 at all");
        assert_int_equal(t.n->liar, attempts ? attempts : 8);
        assert_false(dsdn_download_unusable(d));
        dsdn_download_written(d, &written, &total);
        assert_true(written == DSDN_LEAF_BYTES && total == LARGE);
        t.n->lie = NULL;
        must(download_drive(t.n, d));
        assert_true(t.n->got_len == LARGE && !memcmp(t.n->got, t.n->file, LARGE));
        dsdn_download_free(d);
    }
}

static void a_manifest_tells_its_readers_or_is_unusable(void **unused)
{
    (void)unused;
    t.n->size = 100;
    upload_all(t.n, t.folder.text, DSDN_FILE_AES);
    for (int stranger = 0; stranger < 2; stranger++) {
        struct dsdn_download *d = open_download((struct dsdn_download_options){.reader = &t.n->w->owner[stranger].key});
        assert_int_equal(download_drive(t.n, d), stranger ? DSDN_E_NOT_FOUND : DSDN_OK);
        assert_int_equal(dsdn_download_unusable(d), stranger);
        assert_int_equal(dsdn_download_reader_cnt(d), !stranger);
        assert_int_equal(dsdn_download_file(d) == NULL, stranger);
        dsdn_download_free(d);
    }
}

static void a_name_from_a_manifest_does_not_follow_a_link(void **unused)
{
    const struct path folder = sub(&t.folder, ""), link = sub(&t.folder, "holiday.jpg");
    (void)unused;
    t.n->size = 100;
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    spew(t.copy.text, NULL, 0);
    must(symlink(t.copy.text, link.text));
    for (int typed = 0; typed < 2; typed++) {
        struct dsdn_download *d = open_download((struct dsdn_download_options){.path = typed ? link.text : folder.text, .replace = true});
        struct stat target;
        assert_int_equal(download_drive(t.n, d), typed ? DSDN_OK : DSDN_E_IO);
        dsdn_download_free(d);
        must(stat(t.copy.text, &target));
        assert_int_equal(target.st_size, typed ? 100 : 0);
    }
}

/* ---- objects that a daemon fetches ---- */

enum { MANIFEST_ROOM = 2 << 20 };

static struct {
    struct dsdn_fetch fetch;
    uint8_t nodes[3][32];
    dsdn_transfer_id begun, stopped;
} client;

int __wrap_dsdn_client_fetch(struct dsdn_client *c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *e);
int __wrap_dsdn_client_fetch(struct dsdn_client *c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *e)
{
    (void)c, (void)now_ms, (void)e;
    client.fetch = *fetch;
    memcpy(client.nodes, fetch->nodes, 32 * (size_t)fetch->node_cnt);
    *id = ++client.begun;
    return DSDN_OK;
}

void __wrap_dsdn_client_stop(struct dsdn_client *c, dsdn_transfer_id id);
void __wrap_dsdn_client_stop(struct dsdn_client *c, dsdn_transfer_id id)
{
    (void)c;
    client.stopped = id;
}

static void open_fetch(struct dsdn_object_fetch *f, const uint8_t *self, uint64_t most)
{
    const uint8_t *key = dsdn_object_at(state(t.n->w), 0)->object;
    memset(&client, 0, sizeof client);
    must(dsdn_object_fetch_open(f, &(struct dsdn_object_fetch_options){.object = key, .self = self, .name = "input", .path = t.copy.text, .most = most}, &error));
}

/* Steps until a transfer begins, or to the end. */
static int step_fetch(struct dsdn_object_fetch *f, bool *done)
{
    const dsdn_transfer_id before = client.begun;
    int rc = DSDN_OK;
    for (int i = 0; i < 100 && !rc && client.begun == before; i++) rc = dsdn_object_fetch_step(f, state(t.n->w), 0, done, &error);
    return rc;
}

static void end_transfer(struct dsdn_object_fetch *f, int code, bool decoded)
{
    const struct dsdn_state *s = state(t.n->w);
    const struct held *h = held_of(t.n, dsdn_chunk_content(dsdn_chunk_at(s, dsdn_chunk_find(s, client.fetch.chunk))));
    assert_true(client.fetch.user == f && client.fetch.size == h->chunk.size && !client.fetch.offset && client.fetch.len == h->chunk.size);
    if (!decoded) dsdn_object_fetch_take(f, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAVES, .bytes = {h->hashes, 32 * (size_t)h->leaf_cnt}});
    for (uint32_t leaf = 0; leaf < h->leaf_cnt; leaf++) {
        const struct dsdn_view bytes = {h->bytes + (size_t)leaf * DSDN_LEAF_BYTES, dsdn_leaf_size(h->chunk.size, leaf)};
        dsdn_object_fetch_take(f, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF, .offset = leaf * DSDN_LEAF_BYTES, .bytes = bytes});
    }
    dsdn_object_fetch_take(f, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .code = code, .decoded = decoded});
}

static void an_object_is_copied_from_its_holders_or_decoded(void **unused)
{
    struct dsdn_object_fetch f;
    size_t len;
    (void)unused;
    t.n->size = 2 * DSDN_LEAF_BYTES;
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    for (int decoded = 0; decoded < 2; decoded++) {
        bool done;
        spew(t.copy.text, NULL, 0);
        open_fetch(&f, NULL, t.n->size);
        must(step_fetch(&f, &done));
        assert_false(done);
        end_transfer(&f, DSDN_OK, decoded);
        must(step_fetch(&f, &done));
        dsdn_object_fetch_close(&f);
        assert_true(done && !client.stopped);
        uint8_t *bytes = slurp(t.copy.text, &len);
        assert_true(len == t.n->size && !memcmp(bytes, t.n->file, len));
        free(bytes);
    }
}

static void each_attempt_asks_another_live_holder_first_and_oneself_last(void **unused)
{
    const uint8_t *self = t.n->w->node[1].key.public_key;
    struct dsdn_object_fetch f;
    unsigned firsts = 0;
    bool done;
    (void)unused;
    t.n->size = 100;
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    open_fetch(&f, self, 100);
    for (int attempt = 0; attempt < 3; attempt++, end_transfer(&f, DSDN_E_IO, false)) {
        must(step_fetch(&f, &done));
        assert_int_equal(client.fetch.node_cnt, 3);
        assert_memory_equal(client.nodes[2], self, 32);
        firsts |= dsdn_equal32(client.nodes[0], t.n->w->node[0].key.public_key) ? 1 : 2;
    }
    assert_int_equal(firsts, 3);
    dsdn_replica_edit(state(t.n->w), 0)->state = DSDN_REPLICA_ASSIGNED;
    must(step_fetch(&f, &done));
    assert_int_equal(client.fetch.node_cnt, 2);
    end_transfer(&f, DSDN_E_CHECKSUM, true);
    expect_refusal(step_fetch(&f, &done), DSDN_E_CHECKSUM, "do not decode to it");
    must(step_fetch(&f, &done));
    dsdn_object_fetch_close(&f);
    assert_int_equal(client.stopped, client.begun);
    assert_int_not_equal(access(t.copy.text, F_OK), 0);
}

static void nothing_is_fetched_of_an_object_that_is_too_large_unheld_or_deleted(void **unused)
{
    enum { MOST = 1000 };
    struct dsdn_state *s = state(t.n->w);
    struct dsdn_object_fetch f;
    bool done;
    (void)unused;
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    struct dsdn_row_chunk *last = dsdn_chunk_edit(s, dsdn_query_chunk(s, 0, 5));
    const uint32_t size = last->size;
    last->size += (uint32_t)(MOST + MANIFEST_ROOM - dsdn_object_at(s, 0)->size) + 1;
    open_fetch(&f, NULL, MOST);
    expect_refusal(step_fetch(&f, &done), DSDN_E_TOO_LARGE, "its input is too large");
    last->size--;
    struct dsdn_row_chunk *first = dsdn_chunk_edit(s, dsdn_query_chunk(s, 0, 0));
    first->holders_cnt = 0;
    expect_refusal(step_fetch(&f, &done), DSDN_E_NOT_FOUND, "no node has chunk 0 of its input");
    first->holders_cnt = 3;
    last->size = size;
    delete_object();
    expect_refusal(step_fetch(&f, &done), DSDN_E_NOT_FOUND, "its input no longer exists");
    dsdn_object_fetch_close(&f);
    assert_int_equal(client.begun, 0);
}

static void parity_does_not_count_towards_the_size_of_an_object(void **unused)
{
    struct dsdn_object_fetch f;
    const struct dsdn_upload_world world = upload_world(t.n);
    enum dsdn_upload_next next;
    bool done = false;
    (void)unused;
    t.options.enc = DSDN_FILE_PLAIN;
    t.options.erasure = (struct dsdn_file_erasure){1, 2};
    t.options.rf = t.n->rf = 1;
    t.options.chunk_bytes = 0;
    must(dsdn_upload_open(&t.options, &world, &t.upload, &error));
    must(upload_drive(t.n, t.upload, 1000, &next));
    assert_true(next == DSDN_UPLOAD_DONE && dsdn_object_at(state(t.n->w), 0)->size > LARGE + MANIFEST_ROOM);
    open_fetch(&f, NULL, LARGE);
    for (must(step_fetch(&f, &done)); !done; must(step_fetch(&f, &done))) end_transfer(&f, DSDN_OK, false);
    dsdn_object_fetch_close(&f);
    assert_int_equal(client.begun, 2); /* a manifest and the data piece */
}

static void data_that_is_declared_as_parity_counts_once_the_manifest_is_read(void **unused)
{
    struct dsdn_object_fetch f;
    bool done;
    (void)unused;
    net_free(t.n);
    t.n = net_new(3, MANIFEST_ROOM + 1, 1);
    upload_all(t.n, t.folder.text, DSDN_FILE_PLAIN);
    struct dsdn_state *s = state(t.n->w);
    struct dsdn_row_chunk *chunk = dsdn_chunk_edit(s, dsdn_query_chunk(s, 0, 5));
    chunk->ec_k = chunk->ec_row = 1;
    open_fetch(&f, NULL, 0);
    must(step_fetch(&f, &done));
    end_transfer(&f, DSDN_OK, false);
    expect_refusal(step_fetch(&f, &done), DSDN_E_TOO_LARGE, "its input is too large");
    dsdn_object_fetch_close(&f);
    assert_int_equal(client.begun, 1);
}

/* ---- names ---- */

static void names_are_composed_decomposed_or_folded(void **unused)
{
    static const char *const forms[] = {[DSDN_NAME_NFC] = "\xc3\x89\xc3\xa9", [DSDN_NAME_NFD] = "E\xcc\x81" "e\xcc\x81", [DSDN_NAME_FOLDED] = "e\xcc\x81" "e\xcc\x81"};
    (void)unused;
    for (enum dsdn_name_form form = DSDN_NAME_NFC; form <= DSDN_NAME_FOLDED; form++) {
        char *name = dsdn_name_form("\xc3\x89" "e\xcc\x81", form);
        assert_string_equal(name, forms[form]);
        free(name);
        assert_null(dsdn_name_form("\xff", form));
    }
}

static void a_chunk_that_loses_its_nodes_waits_a_second(void **state)
{
    (void)state;
    start_small_upload();
    t.seen.node_cnt = 0;
    answer(DSDN_E_IO);
    t.seen.node_cnt = 2;
    expect_parcel_after(SECOND, 0);
}

static void failures_are_not_reported_once_the_chunk_is_live(void **state)
{
    (void)state;
    t.seen.node_cnt = 1;
    for (int full = 0; full < 2; full++) {
        t.seen.declared = false;
        start_small_upload();
        answer(full ? DSDN_E_NO_SPACE : DSDN_E_IO);
        assert_true(upload_status().full == full && upload_status().away == !full);
        t.seen.declared = true;
        t.seen.live = 1;
        after(SECOND);
        assert_false(upload_status().full || upload_status().away);
    }
    t.seen.object = true;
    t.seen.rf = 4;
    expect_refusal(try_after(SECOND), DSDN_E_EXISTS, "--copies 4, not 3");
}

static void an_upload_ends_or_restarts_only_without_its_journal(void **state)
{
    (void)state;
    for (int restarts = 0; restarts < 2; restarts++) {
        t.seen = (struct dsdn_upload_seen){.declared = true};
        start_small_upload();
        assert_true(unlink(t.journal.text) == 0 && mkdir(t.journal.text, 0700) == 0);
        t.seen.live = 3;
        if (restarts) dsdn_upload_restart(t.upload);
        assert_true(try_after(SECOND) && strstr(error.message, "cannot remove"));
        assert_int_equal(rmdir(t.journal.text), 0);
        after(SECOND);
        assert_int_equal(upload_status().phase, DSDN_UPLOAD_STORED);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_pause_doubles_each_time_that_all_nodes_have_failed),
        TEST(the_last_node_that_may_answer_is_waited_for),
        TEST(a_chunk_that_does_not_go_live_is_sent_again_after_five_minutes),
        TEST(a_chunk_is_sent_again_at_once_if_the_log_assigns_it_to_others),
        TEST(a_public_chunk_that_came_early_is_sent_again_soon_after_its_assignment),
        TEST(a_declaration_is_repeated_after_a_minute_until_the_log_has_it),
        TEST(a_file_is_stored_with_the_last_copy_of_its_own_chunk),
        TEST(an_object_that_differs_from_the_upload_ends_it),
        TEST(a_restart_waits_for_its_parcel_and_deletes_the_private_object),
        TEST(a_piece_goes_only_to_its_assigned_node_and_can_be_made_again),
        TEST(options_are_checked_on_both_sides_of_their_limits),
        TEST(a_journal_does_not_serve_another_cipher_code_or_set_of_readers),
        TEST(each_status_has_its_sentence),
        TEST(a_chunk_is_ours_only_with_the_same_size_content_and_root),
        TEST(a_download_that_has_used_its_attempts_can_go_on),
        TEST(a_manifest_tells_its_readers_or_is_unusable),
        TEST(a_name_from_a_manifest_does_not_follow_a_link),
        TEST(an_object_is_copied_from_its_holders_or_decoded),
        TEST(each_attempt_asks_another_live_holder_first_and_oneself_last),
        TEST(nothing_is_fetched_of_an_object_that_is_too_large_unheld_or_deleted),
        TEST(parity_does_not_count_towards_the_size_of_an_object),
        TEST(data_that_is_declared_as_parity_counts_once_the_manifest_is_read),
        TEST(names_are_composed_decomposed_or_folded),
        TEST(a_declaration_that_was_not_taken_is_repeated_after_a_second),
        TEST(a_chunk_without_a_node_is_tried_again_after_a_second),
        TEST(a_delivered_chunk_forgets_earlier_failures),
        TEST(a_file_that_grew_between_two_runs_is_uploaded_anew),
        TEST(a_fixed_chunk_size_limits_the_size_of_a_file),
        TEST(a_chunk_that_loses_its_nodes_waits_a_second),
        TEST(failures_are_not_reported_once_the_chunk_is_live),
        TEST(an_upload_ends_or_restarts_only_without_its_journal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
