/* link: --wrap=clock_ticks --wrap=clock_sleep --wrap=clock_time */
/* Folders of days and recordings that grow, on a chain with real headers and proofs: writing, copies that are wrong, and `record`. */
#define log_open store_log_open /* the rig has another one */
#include "tests/support/archive_format_1.h"
#include "tests/support/io_fault.h"
#undef log_open
#include "tests/support/proof_audit.h"
#include "tests/support/proof_chain.h"

#include "tests/audit/commands/rig.h"
#include "tests/audit/odd_mirror.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/recorder.h"
#include "adapters/days/keep/writer.h"
#include "net/clock.h"

/* A day has 72 heights.  Every tenth height has a step, and every fifth a batch.  From RIVALS on, the batch of every tenth is replaced
 * one height later. */
enum { START = 2, STEP_MS = 1200000, RIVALS = 300, TOP = 420 };

#define VERIFYING(source, ...) ON(source, .verify = true, .json = true, .genesis = "genesis", __VA_ARGS__)

static struct proof_chain *chain;
static struct dsdn_genesis genesis;
static struct days_index days; /* of the folder "honest", which ends below RIVALS */

/* ---- the chain ---- */

static void begin_batch(struct log *l, uint8_t author)
{
    l->next.origin = proof_chain_origin(chain, chain->chain->head);
    l->next.time_ms = l->next.origin.time_ms;
    l->next.cursor = (struct dsdn_cursor){l->next.origin.height, DSDN_CURSOR_END};
    add_transaction(l, author, l->next.sequence + 1);
}

static void post_certified(const struct log *l, const struct dsdn_sign_key *members)
{
    uint8_t hash[32], digest[32], signatures[3][64], blob[4096] = "DSDC";
    const uint8_t *given[3] = {signatures[0], signatures[1], signatures[2]};
    dsdn_batch_hash(l->batch, hash);
    dsdn_certificate_message(genesis.hash, 0, l->next.sequence - 1, hash, digest);
    for (size_t i = 0; i < 3; i++) dsdn_sign(&members[i], digest, signatures[i]);
    size_t len = 4 + dsdn_certificate_encode(0, given, 3, blob + 4, 1024);
    memcpy(blob + len, l->batch, l->batch_len);
    proof_chain_submit(chain, (struct dsdn_view){blob, len + l->batch_len});
}

static void make_chain(void)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log model, l;
    config.step_ms = STEP_MS;
    chain = proof_chain_new(NULL, &config, TOP);
    proof_chain_grow(chain, START, 0, 0);
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue, .members = 3, .parameters = {{"fork_window", 12}}});
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)config.chain_id, strlen(config.chain_id)};
    g.da_namespace = chain->ns;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(chain, START)->hash;
    log_must(&model, dsdn_genesis_encode(&genesis, &g, &model.error));
    write_genesis(&genesis, "genesis");
    write_genesis(&model.genesis, "other-genesis");
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    for (uint64_t height = START + 1; height <= TOP; height++) {
        if (height >= RIVALS && height % 10 == 0) {
            begin_batch(&l, 2);
            log_prepare(&l);
            log_begin(&l);
        } else if (height % 5 == 0 || (height > RIVALS && height % 10 == 1)) {
            begin_batch(&l, 1);
            log_apply(&l);
        }
        if (height % 5 == 0) proof_chain_submit(chain, (struct dsdn_view){l.batch, l.batch_len});
        if (height > RIVALS && height % 10 == 1) post_certified(&l, model.members);
        proof_chain_produce(chain);
    }
    log_close(&l);
    log_close(&model);
}

static struct dsdn_view step_at(uint64_t height)
{
    return height == START || height % 10 == 0 ? proof_chain_at(chain, height)->step : (struct dsdn_view){NULL, 0};
}

/* ---- writing days ---- */

/* Writes what a store of the heights [first, newest] allows.  AGAIN: all of it. */
static int write_days(const char *dir, uint64_t first, uint64_t newest, const struct dsdn_io *io, uint64_t reserve)
{
    struct proof_store *store = proof_memory_new(TOP, 64 << 20);
    struct days_writer *w;
    const struct day *written;
    int rc;
    for (uint64_t height = first; height <= newest; height++) {
        const struct dsdn_da_height *h = proof_chain_at(chain, height);
        assert_true(store->ops->add(store, height, h->time_ms, h->proof, step_at(height)));
    }
    assert_int_equal(days_writer_new(&(struct days_writer_options){dir, &genesis, reserve, io}, &w, NULL), DSDN_OK);
    while (!(rc = days_writer_take(w, store, NULL)) && !(rc = days_writer_put(w, &written, NULL))) continue;
    days_writer_free(w);
    proof_store_close(store);
    return rc;
}

static void write_up_to(const char *dir, uint64_t height)
{
    assert_int_equal(write_days(dir, START, height, &dsdn_io_system, 0), DSDN_E_AGAIN);
}

static struct days_index index_of(const char *dir)
{
    struct days_index index = {0};
    const char *text = file_text(formatted("%s/" DAYS_INDEX, dir));
    assert_int_equal(days_index_parse((struct dsdn_view){(const uint8_t *)text, strlen(text)}, &index, NULL), DSDN_OK);
    return index;
}

static const char *day_in(const char *dir, size_t number)
{
    return formatted("%s/%s" DAYS_SUFFIX, dir, days.days[number].date);
}

static void is_like_honest(const char *dir)
{
    for (size_t i = 0; i < days.cnt; i++) assert_true(same_files(day_in(dir, i), day_in("honest", i)));
    for (const char *const *name = (const char *const[]){DAYS_INDEX, DAYS_GENESIS, "index.html", NULL}; *name; name++)
        assert_true(same_files(formatted("%s/%s", dir, *name), formatted("honest/%s", *name)));
    assert_int_equal(scratch_count(dir), days.cnt + 3);
}

static void a_day_ends_with_the_first_step_after_midnight(void **state)
{
    (void)state;
    assert_true(days.cnt >= 3);
    for (size_t i = 0; i < days.cnt; i++) {
        const struct day *d = &days.days[i];
        const uint64_t number = proof_chain_at(chain, d->first)->time_ms / 86400000;
        assert_int_equal(d->first, i ? d[-1].last + 1 : START);
        assert_true(d->last % 10 == 0 && proof_chain_at(chain, d->last)->time_ms / 86400000 == number + 1);
        assert_true(d->last - 10 < d->first || proof_chain_at(chain, d->last - 10)->time_ms / 86400000 == number);
    }
    write_up_to("slow", days.days[0].last - 1);
    assert_false(exists("slow"));
    for (uint64_t height = days.days[0].last; height < RIVALS; height += 37) write_up_to("slow", height);
    write_up_to("slow", RIVALS - 1);
    is_like_honest("slow");
}

static void days_are_never_written_again(void **state)
{
    struct stat before, after;
    (void)state;
    write_up_to("lost", days.days[1].last);
    assert_false(stat(day_in("lost", 1), &before) || unlink("lost/" DAYS_INDEX));
    assert_int_equal(write_days("lost", days.days[1].last, RIVALS - 1, &dsdn_io_system, 0), DSDN_E_AGAIN); /* the store has forgotten them */
    assert_int_equal(stat(day_in("lost", 1), &after), 0);
    assert_int_equal(before.st_ino, after.st_ino);
    is_like_honest("lost");
}

static void a_gap_or_a_full_disk_stops_the_writer(void **state)
{
    (void)state;
    assert_int_equal(write_days("gap", 20, TOP, &dsdn_io_system, 0), DSDN_E_INCOMPLETE);
    assert_int_equal(write_days("gap", START, TOP, &dsdn_io_system, UINT64_MAX / 2), DSDN_E_NO_SPACE);
    assert_false(exists(day_in("gap", 0)) || exists("gap.partial"));
}

static void a_crash_at_any_call_leaves_a_consistent_folder(void **state)
{
    const struct path dir = sub(&work, "crash");
    (void)state;
    bool hit = true;
    for (uint64_t at = 1, seed = 1; hit; at++) {
        struct fault *f = fault_new();
        f->crash_at = at;
        (void)write_days(dir.text, START, days.days[1].last, &f->io, 0);
        hit = f->hit;
        fault_power_loss(f, (enum fault_loss)(at % FAULT_LOSSES), &seed);
        fault_free(f);
        struct days_index listed = exists("crash/" DAYS_INDEX) ? index_of("crash") : (struct days_index){0};
        assert_true(hit || listed.cnt == 2);
        for (size_t i = 0; i < 2; i++)
            if (i < listed.cnt || exists(day_in("crash", i))) assert_true(same_files(day_in("crash", i), day_in("honest", i)));
        days_index_free(&listed);
        write_up_to("crash", RIVALS - 1);
        is_like_honest("crash");
        scratch_remove(&dir);
    }
}

static void an_index_names_only_rising_dates(void **state)
{
    static const char *const lines[] = {
        "../../../x 1 2 3\n", "2026-01-01/.. 1 2 3\n", "http://a/b 1 2 3\n", "2026-01-01 1 2\n", "2026-01-01 1 2 3 4\n", "2026-01-01 1 2 3",
        "2026-01-01 0 2 3\n", "2026-01-01 3 2 3\n", "2026-01-01 1 18446744073709551615 3\n", "2026-01-01 1 2 -3\n", "\n",
        "2026-01-01 1 2 3\n2026-01-01 3 4 3\n", "2026-01-01 1 2 3\n2026-01-02 2 4 3\n",
    };
    (void)state;
    for (size_t i = 0; i < COUNT(lines); i++) {
        struct days_index index = {0};
        const char *text = formatted("dsdn-days 1 " ZEROS "\n%s", lines[i]);
        assert_int_equal(days_index_parse((struct dsdn_view){(const uint8_t *)text, strlen(text)}, &index, NULL), DSDN_E_MALFORMED);
        days_index_free(&index);
    }
}

/* ---- reading days ---- */

static void is_canonical_up_to(uint64_t height)
{
    has_string("assurance", "canonical");
    has_number("as_of.height", height);
    has_number("as_of.included", height / 5);
}

static void a_folder_is_verified_by_one_command(void **state)
{
    const uint64_t end = days_index_last(&days), middle = days.days[1].last - 3;
    (void)state;
    succeeds(audit_replay, VERIFYING("honest", .quiet = true));
    is_canonical_up_to(end);
    succeeds(audit_replay, VERIFYING("honest", .trusted_header = formatted("%d:%s", 123, hex(proof_chain_at(chain, 123)->hash))));
    is_canonical_up_to(end);
    succeeds(audit_replay, VERIFYING("honest", .to = formatted("height:%llu", (unsigned long long)middle)));
    is_canonical_up_to(middle);
    const struct refused rows[] = {
        {VERIFYING("honest", .genesis = NULL), DSDN_E_INCOMPLETE, "pass its --genesis"},
        {VERIFYING("honest", .genesis = "other-genesis"), DSDN_E_WRONG_GENESIS, "another network"},
        {VERIFYING("honest", .trusted_header = "123:" ZEROS), DSDN_E_CHAIN, "not the trusted one"},
        {VERIFYING("honest", .trusted_header = "1000:" ZEROS), DSDN_E_INCOMPLETE, "the days end below the trusted header"},
        {VERIFYING("honest", .to = "height:1000"), DSDN_E_INCOMPLETE, "the days end at height"},
    };
    all_fail(audit_replay, rows);
}

static void saved_progress_needs_no_earlier_days(void **state)
{
    (void)state;
    write_up_to("daily", days.days[days.cnt - 2].last);
    succeeds(audit_replay, VERIFYING("daily", .state = "progress"));
    write_up_to("daily", RIVALS - 1);
    for (size_t day = 0; day + 2 < days.cnt; day++) spew_private(day_in("daily", day), "not read again");
    succeeds(audit_replay, VERIFYING("daily", .state = "progress"));
    is_canonical_up_to(days_index_last(&days));
}

enum harm { WITHHELD, UNLISTED, TRUNCATED, FLIPPED, SWAPPED, HEIGHT_LEFT_OUT, OTHER_HEADER, OTHER_DATA, HARMS };

/* The second day with a valid container, but false at one height, which has a batch. */
static void forge_day(const char *path, enum harm harm)
{
    const struct day *d = &days.days[1];
    struct dsdn_archive_writer *w;
    struct dsdn_buffer proof = {0};
    assert_int_equal(unlink(path), 0);
    assert_false(dsdn_archive_create(&dsdn_io_system, path, &(struct dsdn_archive_options){.genesis = {genesis.bytes, genesis.len}}, &w, NULL));
    for (uint64_t height = d->first; height <= d->last; height++) {
        assert_int_equal(dsdn_proof_set_steps(proof_chain_at(chain, height)->proof, step_at(height), step_at(height).len != 0, &proof, NULL), DSDN_OK);
        if (height == d->last - 5 && harm == HEIGHT_LEFT_OUT) continue;
        if (height == d->last - 5) proof.bytes[harm == OTHER_DATA ? proof.len - 600 : 16 + dsdn_load16(proof.bytes + 14) - 1u] ^= 1;
        assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height, proof.bytes, proof.len, NULL), DSDN_OK);
    }
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    dsdn_buffer_free(&proof);
}

static void harm_second_day(const char *dir, enum harm harm)
{
    struct days_index index = index_of(dir);
    struct dsdn_buffer text = {0};
    if (harm == WITHHELD) assert_int_equal(unlink(day_in(dir, 1)), 0);
    if (harm == TRUNCATED) assert_int_equal(truncate(day_in(dir, 1), (off_t)days.days[1].bytes - 1), 0);
    if (harm == FLIPPED) flip(day_in(dir, 1), 20000);
    if (harm == SWAPPED) copy_file(day_in(dir, 2), day_in(dir, 1));
    if (harm >= HEIGHT_LEFT_OUT) forge_day(day_in(dir, 1), harm);
    index.days[1].bytes += 1000;
    if (harm == UNLISTED) memmove(index.days + 1, index.days + 2, (--index.cnt - 1) * sizeof *index.days);
    assert_int_equal(days_index_write(&index, &text, NULL), DSDN_OK);
    spew(formatted("%s/" DAYS_INDEX, dir), text.bytes, text.len);
    dsdn_buffer_free(&text);
    days_index_free(&index);
}

static void a_wrong_day_is_named_and_taken_from_the_next_mirror(void **state)
{
    const struct path dir = sub(&work, "wrong");
    (void)state;
    for (enum harm harm = 0; harm < HARMS; harm++) {
        write_up_to("wrong", RIVALS - 1);
        harm_second_day("wrong", harm);
        for (uint64_t jobs = 1; jobs <= 2; jobs++) {
            assert_int_not_equal(run(audit_replay, VERIFYING("wrong", .jobs = jobs)), DSDN_OK);
            omits("\"assurance\":\"canonical\"");
            const char *said = formatted("%.600s %s", last.err, last.error.message);
            if (!strstr(said, days.days[harm == UNLISTED ? 2 : 1].date) || !strstr(said, "height") || !strstr(said, "wrong"))
                fail_msg("harm %d: %s", harm, said);
            succeeds(audit_replay, VERIFYING("wrong", .jobs = jobs, .mirror = {{"wrong/", "nothing", "honest"}, 3}));
            is_canonical_up_to(days_index_last(&days));
            if (harm != UNLISTED) notes("trying another mirror");
        }
        scratch_remove(&dir);
    }
}

static void a_copy_that_ends_early_gives_an_earlier_verdict(void **state)
{
    (void)state;
    write_up_to("short", days.days[1].last);
    write_up_to("copying", RIVALS - 1);
    for (size_t i = 2; i < days.cnt; i++) assert_int_equal(unlink(day_in("copying", i)), 0);
    succeeds(audit_replay, VERIFYING("short", .quiet = true));
    is_canonical_up_to(days.days[1].last);
    /* Its index shows that there are more days. */
    fails(audit_replay, VERIFYING("short", .mirror = {{"copying"}, 1}), DSDN_E_INCOMPLETE,
          formatted("day %s, height %llu, from copying", days.days[2].date, (unsigned long long)days.days[2].first));
    succeeds(audit_replay, VERIFYING("short", .mirror = {{"copying", "honest"}, 2}));
    is_canonical_up_to(days_index_last(&days));
}

/* ---- web servers ---- */

/* Pauses take no real time, and a slow machine causes no timeout. */
static _Atomic uint64_t ticks_us = 1000;
__typeof__(clock_ticks) __wrap_clock_ticks;
__typeof__(clock_sleep) __wrap_clock_sleep;
__typeof__(clock_time) __wrap_clock_time;

/* The chain has fixed dates, and a server's days must be recent. */
uint64_t __wrap_clock_time(void)
{
    return proof_chain_at(chain, RIVALS)->time_ms;
}

uint64_t __wrap_clock_ticks(void)
{
    return (ticks_us += 250) / 1000;
}

void __wrap_clock_sleep(uint32_t ms)
{
    ticks_us += UINT64_C(1000) * ms;
}

static void intact_days_are_read_from_any_web_server(void **state)
{
    static const char *const habits[] = {"unsized+breaks", "unsized+breaks+rangeless", "breaks+short+early+retags", "breaks+late", "breaks+refuses",
                                         "compresses", "compresses+unsized+breaks", "breaks+replaced", "windows", "proxy", "cdn",
                                         "busy", "garbles", "uploaded", "uploaded+breaks+short", "charset", "uploaded+charset",
                                         "mislabels", "mislabels+breaks", "hiccups+compresses"};
    (void)state;
    for (size_t i = 0; i < COUNT(habits); i++) {
        if (run(audit_replay, VERIFYING(odd_url(habits[i]), .quiet = true))) fail_msg("%s: %s", habits[i], last.error.message);
        is_canonical_up_to(days_index_last(&days));
        assert_null(strstr(last.err, "stale"));
    }
    succeeds(audit_replay, VERIFYING(odd_url("stale"), .quiet = true));
    is_canonical_up_to(days.days[days.cnt - 2].last);
    notes(formatted("has day %s, but its index ends before it", days.days[days.cnt - 1].date));
}

static void only_a_damaged_file_is_called_damaged(void **state)
{
    static const struct {
        const char *habits, *message;
        int status;
    } rows[] = {
        {"unsized+rangeless+cutsdays", "the transfer stops after", 2}, {"unsized+cutstext", "the server states no length", 2},
        {"cutsdays+replaced+retags", "the file changed during the transfer", 2}, {"portal", "a web page in place of the file", 6},
        {"truncated", "the file ends after", 4}, {"unsized+truncated", "the file ends after", 4}, {"cutsdays+damaged", "day 20", 4},
        {"garbles+always", "the compressed response is damaged", 2}, {"uploaded+truncated", "the file ends after", 4},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        int status = dsdn_error_exit(run(audit_replay, VERIFYING(odd_url(rows[i].habits), .quiet = true)));
        if (status != rows[i].status || !strstr(last.error.message, rows[i].message)) fail_msg("%s: %d, %s", rows[i].habits, status, last.error.message);
    }
    fails(audit_replay, VERIFYING(odd_url("endless"), .quiet = true), DSDN_E_TOO_LARGE, "more than");
}

/* ---- recording ---- */

static struct dsdn_archive_info info_of(const char *path)
{
    struct dsdn_source *source;
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, path, 0, &source, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_check(source, NULL), DSDN_OK);
    const struct dsdn_archive_info info = *dsdn_archive_info(source);
    dsdn_source_close(source);
    return info;
}

static void a_recording_grows_by_each_day(void **state)
{
    const struct dsdn_archive_options options = {.genesis = {genesis.bytes, genesis.len}};
    struct dsdn_archive_writer *w = NULL;
    (void)state;
    assert_false(archive_create_in_format(1, &dsdn_io_system, "grown1.partial", &options, &w, NULL));
    dsdn_archive_writer_close(w);
    for (uint64_t format = 1; format <= DSDN_ARCHIVE_VERSION; format++) {
        const char *dir = format == 1 ? "source1" : "source2", *name = format == 1 ? "grown1" : "grown2";
        for (size_t i = 0; i < days.cnt; i++) {
            write_up_to(dir, days.days[i].last);
            if (i > 1) spew_private(day_in(dir, i - 2), "not read again");
            if (i == 2 && format == 1) assert_false(unlink("grown1.state.memo") || truncate("grown1.state.ckp", 2000));
            succeeds(audit_record, ON(dir, .output = name, .resume = !i && format == 1));
            notes(formatted(" %llu recorded in this run", (unsigned long long)(days.days[i].last + 1 - days.days[i].first)));
            succeeds(audit_replay, VERIFYING(name, .genesis = "genesis"));
            is_canonical_up_to(days.days[i].last);
        }
        assert_int_equal(info_of(name).version, format);
    }
    copy_file("grown2", "before");
    succeeds(audit_record, ON("honest", .output = "grown2"));
    write_up_to("behind", days.days[0].last);
    fails(audit_record, ON("behind", .output = "grown2"), DSDN_E_INCOMPLETE, "");
    assert_true(same_files("grown2", "before"));
}

static void a_recording_up_to_a_date_covers_that_date(void **state)
{
    (void)state;
    for (size_t i = 0; i < 4; i++) { /* every other run finds nothing to add */
        const struct day *d = &days.days[i / 2];
        succeeds(audit_record, ON("honest", .output = "dated", .to = d->date));
        if (i % 2) notes(", 0 recorded in this run");
        succeeds(audit_replay, VERIFYING("dated", .to = d->date));
        assert_in_range(json_integer_value(member("last_header.height")), d->last, d[1].last - 1);
        fails(audit_replay, VERIFYING("dated", .to = d[1].date), DSDN_E_INCOMPLETE, "may lack batches up to --to");
    }
    fails(audit_record, ON("honest", .output = "dated", .to = "9999-01-01"), DSDN_E_INCOMPLETE, "before --to");
    fails(audit_record, ON("honest", .output = "too-early", .to = "1999-01-01"), DSDN_E_INCOMPLETE, "starts after --to");
}

/* The last batch has the time of the height before the last. */
static void proven_heights_cover_no_time_after_the_last_batch(void **state)
{
    const unsigned long long end_ms = proof_chain_at(chain, days_index_last(&days))->time_ms;
    (void)state;
    fails(audit_replay, VERIFYING("honest", .to = formatted("time:%llu", end_ms - 1)), DSDN_E_INCOMPLETE, "may lack batches");
    has_number("batches", days_index_last(&days) / 5);
    fails(audit_query, ON("honest", .table = "head", .at = formatted("time:%llu", end_ms - 1)), DSDN_E_INCOMPLETE, "may lack batches");
    fails(audit_replay, VERIFYING("honest", .to = formatted("time:%llu", end_ms)), DSDN_E_INCOMPLETE, "may lack batches");
}

/* Damage in the old part shows whether it is read. */
static void with_its_state_a_run_does_not_read_the_old_part(void **state)
{
    (void)state;
    succeeds(audit_record, ON("honest", .output = "old", .state = "kept", .to = "height:203"));
    notes("heights 2 to 200 proven");
    assert_false(exists("old.state.memo"));
    flip("old", (long)info_of("old").len / 3);
    assert_int_not_equal(run(audit_record, ON("honest", .output = "old")), DSDN_OK);
    succeeds(audit_record, ON("honest", .output = "old", .state = "kept"));
}

static void replaced_batches_are_taken_back(void **state)
{
    (void)state;
    write_up_to("all", TOP);
    succeeds(audit_record, ON("all", .output = "at-once", .to = "height:340"));
    succeeds(audit_record, ON("all", .output = "in-steps", .to = "height:310"));
    for (unsigned height = 320; height <= 340; height += 10)
        succeeds(audit_record, ON("all", .output = "in-steps", .to = formatted("height:%u", height)));
    const struct dsdn_archive_info expected = info_of("at-once"), got = info_of("in-steps");
    assert_int_equal(got.batches, 340 / 5);
    assert_memory_equal(got.last, expected.last, 32);
    fails(audit_replay, VERIFYING("in-steps", .genesis = "genesis"), DSDN_E_EQUIVOCATION, "");
    has_number("as_of.included", 340 / 5);
}

static void what_is_no_recording_of_the_network_is_left_alone(void **state)
{
    (void)state;
    succeeds(audit_record, ON("honest", .output = "ours", .to = "height:100"));
    copy_file("ours", "ours-before");
    copy_file(day_in("honest", 1), "late");
    const struct refused rows[] = {
        {ON("honest", .output = "genesis"), DSDN_E_EXISTS, "not a DSDN archive"},
        {ON("honest", .output = "late"), DSDN_E_EXISTS, "no recording"},
        {ON("honest", .output = "ours", .genesis = "other-genesis"), DSDN_E_EXISTS, "another network"},
        {ON("honest", .output = "ours", .trusted_header = "50:" ZEROS), DSDN_E_CHAIN, "not the trusted one"},
        {ON("honest", .output = "ours", .trusted_header = "150:" ZEROS), DSDN_E_CHAIN, "not the trusted one"},
        {ON("honest", .output = "ours", .to = "height:1000"), DSDN_E_INCOMPLETE, "ends below height 1000"},
        {ON("late", .output = "new"), DSDN_E_INCOMPLETE, "no proof of height 2;"},
    };
    all_fail(audit_record, rows);
    stopped = 1;
    fails(audit_record, ON("honest", .output = "ours"), DSDN_E_INTERRUPTED, "");
    assert_true(same_files("ours", "ours-before"));
}

/* It has the heights up to 105 and one batch, and a node has given it the step of 120 early. */
static void make_unfinished(const char *path, const char *whole)
{
    struct dsdn_archive_writer *w;
    struct dsdn_source *source;
    struct dsdn_record record;
    struct dsdn_buffer buffer = {0};
    assert_false(dsdn_archive_create(&dsdn_io_system, path, &(struct dsdn_archive_options){.genesis = {genesis.bytes, genesis.len}}, &w, NULL));
    for (uint64_t height = START; height <= 105; height++) {
        const struct dsdn_view step = step_at(height == 101 ? 120 : height);
        assert_false(dsdn_proof_set_steps(proof_chain_at(chain, height)->proof, step, step.len != 0, &buffer, NULL) ||
                     dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height, buffer.bytes, buffer.len, NULL));
    }
    assert_false(dsdn_archive_open(&dsdn_io_system, whole, 0, &source, NULL) || dsdn_source_next(source, &buffer, &record, NULL) ||
                 dsdn_archive_append(w, record.batch, record.len, NULL) || dsdn_archive_finish(w, NULL, NULL));
    assert_int_equal(truncate(path, (off_t)info_of(path).len - 1), 0);
    dsdn_archive_writer_close(w);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
}

static void an_unfinished_recording_must_be_continued_to_its_last_step(void **state)
{
    (void)state;
    succeeds(audit_record, ON("honest", .output = "whole"));
    make_unfinished("cut.partial", "whole");
    fails(audit_record, ON("whole", .output = "cut", .resume = true, .to = "height:110"), DSDN_E_USAGE, "continued to height 120 or beyond, not to 110");
    succeeds(audit_record, ON("whole", .output = "cut")); /* as the next daily run */
    succeeds(audit_replay, VERIFYING("cut", .genesis = "genesis"));
    is_canonical_up_to(days_index_last(&days));
}

/* A node gives a step with every height. */
static void few_steps_are_kept_and_they_follow_the_validators(void **state)
{
    enum { LAST = 700, ROTATE_EVERY = 150 };
    struct dsdn_devnet_config config = proof_chain_config();
    struct dsdn_archive_writer *w;
    struct dsdn_recorder *recorder;
    struct dsdn_celestia_audit *audit;
    struct dsdn_source *source = NULL;
    struct dsdn_archive_blob blob;
    struct dsdn_audit_result result;
    struct dsdn_buffer buffer = {0};
    unsigned steps = 0;
    (void)state;
    config.validator_cnt = 1; /* so that no step can skip a change */
    config.rotate_every = ROTATE_EVERY;
    struct proof_chain *c = proof_chain_new(NULL, &config, LAST);
    proof_chain_grow(c, LAST, 0, 0);
    assert_false(dsdn_archive_create(&dsdn_io_system, "steps", &(struct dsdn_archive_options){.genesis = {genesis.bytes, genesis.len}}, &w, NULL));
    assert_false(dsdn_recorder_new(genesis.hash, &recorder, NULL));
    for (uint64_t height = 1; height <= LAST; height++) assert_int_equal(dsdn_recorder_add(recorder, w, proof_chain_at(c, height), NULL), DSDN_OK);
    assert_false(dsdn_recorder_end(recorder, w, NULL) || dsdn_archive_finish(w, NULL, NULL));
    assert_int_equal(dsdn_recorder_add(recorder, w, proof_chain_at(c, LAST - 1), NULL), DSDN_E_CHAIN);
    struct dsdn_audit_options options = {.pin_height = 1};
    memcpy(options.pin_hash, proof_chain_at(c, 1)->hash, 32);
    assert_false(dsdn_celestia_audit_new(&options, &audit, NULL) || dsdn_archive_open(&dsdn_io_system, "steps", 0, &source, NULL));
    for (uint64_t at = 0; !dsdn_archive_blob_next(source, &at, 1u << DSDN_ARCHIVE_PROOF, &buffer, &blob, NULL); steps += dsdn_load16(blob.bytes + 2))
        assert_int_equal(audit_scan(audit, (struct dsdn_view){blob.bytes, blob.len}, NULL), DSDN_OK);
    dsdn_celestia_audit_result(audit, &result);
    assert_int_equal(result.trusted_end, LAST + 1);
    assert_int_equal(steps, 2 + 2 * (LAST / ROTATE_EVERY));
    dsdn_buffer_free(&buffer);
    dsdn_source_close(source);
    dsdn_celestia_audit_free(audit);
    dsdn_recorder_free(recorder);
    dsdn_archive_writer_close(w);
    proof_chain_free(c);
}

static int set_up(void **state)
{
    if (rig_open(state)) return -1;
    make_chain();
    write_up_to("honest", RIVALS - 1);
    days = index_of("honest");
    return 0;
}

static int tear_down(void **state)
{
    days_index_free(&days);
    dsdn_genesis_free(&genesis);
    proof_chain_free(chain);
    return rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_day_ends_with_the_first_step_after_midnight),
        cmocka_unit_test(days_are_never_written_again),
        cmocka_unit_test(a_gap_or_a_full_disk_stops_the_writer),
        cmocka_unit_test(a_crash_at_any_call_leaves_a_consistent_folder),
        cmocka_unit_test(an_index_names_only_rising_dates),
        cmocka_unit_test(a_folder_is_verified_by_one_command),
        cmocka_unit_test(saved_progress_needs_no_earlier_days),
        cmocka_unit_test(a_wrong_day_is_named_and_taken_from_the_next_mirror),
        cmocka_unit_test(a_copy_that_ends_early_gives_an_earlier_verdict),
        cmocka_unit_test_setup_teardown(intact_days_are_read_from_any_web_server, odd_mirror_start, odd_mirror_stop),
        cmocka_unit_test_setup_teardown(only_a_damaged_file_is_called_damaged, odd_mirror_start, odd_mirror_stop),
        cmocka_unit_test(a_recording_grows_by_each_day),
        cmocka_unit_test(a_recording_up_to_a_date_covers_that_date),
        cmocka_unit_test(proven_heights_cover_no_time_after_the_last_batch),
        cmocka_unit_test(with_its_state_a_run_does_not_read_the_old_part),
        cmocka_unit_test(replaced_batches_are_taken_back),
        cmocka_unit_test(what_is_no_recording_of_the_network_is_left_alone),
        cmocka_unit_test(an_unfinished_recording_must_be_continued_to_its_last_step),
        cmocka_unit_test(few_steps_are_kept_and_they_follow_the_validators),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
