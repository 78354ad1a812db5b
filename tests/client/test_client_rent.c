/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open
 --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=dsdn_client_push --wrap=agent_open_transfers */
/* Quotes and rent, against what the reducers then take (client/money/quote.h, client/money/rent.h), and the retirement of
 * a node.  A copy of a small file costs one base unit a second. */
#include "tests/support/client_rig.h"

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/files/files.h"
#include "products/storage/client/files/raw.h"
#include "products/storage/client/files/upload.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "client/operator/operator.h"
#include "products/compute/client/work/job.h"
#include "roles/economy/economy.h"
#include "roles/gas/queries.h"
#include "roles/work/queries.h"

enum { DAY_S = 86400, GRACE_S = 7 * DAY_S, ROW_FEE = 10000, GAS_PRICE = 3, COPIES = 3 };

static struct file file;

static void open_network(void)
{
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain_set(&chain, "clock_step_ms", NEVER_LATE);
    chain_set(&chain, "liveness_timeout_ms", NEVER_LATE);
    chain_set(&chain, "storage_price", PRICE);
    rig_become(BOB);
}

/* BOB stores one file, and has paid for so many days, including any deposit. */
static void open_with_file(uint64_t days)
{
    open_network();
    gives(OK, rent_pay(&chain, ALICE, BOB, days * DAY_S * COPIES));
    file_store(&chain, &file, BOB, 1, COPIES);
    rig_turn_renewal_off();
    chain.nonces[BOB] = nonce_of(BOB);
}

static struct dsdn_rent_info rent_info(void)
{
    struct dsdn_rent_info info = {.struct_size = sizeof info};
    succeeds(dsdn_get_rent(rig.client, NULL, &info, no_error()));
    return info;
}

static void leave_bob(uint64_t units)
{
    chain_set(&chain, "row_fee", 0);
    rig_transfer(BOB, rig_key(ALICE), chain_balance(&chain, BOB) - units);
}

/* ---- the options of an upload ---- */

static int read_nothing(void *self, uint64_t offset, void *bytes, size_t len)
{
    (void)self, (void)offset, (void)bytes, (void)len;
    return DSDN_E_IO;
}

static struct dsdn_put_options put;

#define PREPARE(...) prepare((struct dsdn_put_options){__VA_ARGS__})
#define NAMED        .read = read_nothing, .name = "name"
static int prepare(struct dsdn_put_options options)
{
    put = options;
    return client_quote_prepare(&put, no_error());
}

static void the_options_of_an_upload_are_checked(void **unused)
{
    (void)unused;
    open_network();
    const struct path path = sub(&rig.home, "notes.txt");
    spew_private(path.text, "seven b");
    succeeds(PREPARE(.path = path.text));
    assert_true(put.copies == 3 && put.size == 7 && !strcmp(put.name, "notes.txt"));
    succeeds(PREPARE(.path = path.text, .name = "other", .copies = 16, .reader_cnt = 8));
    assert_true(put.copies == 16 && !strcmp(put.name, "other"));
    succeeds(PREPARE(NAMED, .erasure_data = 8, .erasure_parity = 8));
    assert_int_equal(put.copies, 1);
    succeeds(client_quote_prepare(&put, no_error()));

    fails(USAGE, "at most 16 copies", PREPARE(NAMED, .copies = 17));
    fails(USAGE, "at most 8 other readers", PREPARE(NAMED, .reader_cnt = 9));
    fails(USAGE, "no list of readers", PREPARE(NAMED, .reader_cnt = 1, .is_public = true));
    fails(USAGE, "either copies or", PREPARE(NAMED, .erasure_data = 2, .erasure_parity = 1, .copies = 2));
    fails(USAGE, "", PREPARE(NAMED, .erasure_data = 9, .erasure_parity = 8));
    fails(USAGE, "", PREPARE(NAMED, .erasure_parity = 1));
    fails(USAGE, "--cipher is", PREPARE(NAMED, .cipher = "des"));
    fails(USAGE, "either a path or", PREPARE(NAMED, .path = path.text));
    fails(USAGE, "either a path or", PREPARE(.name = "name"));
    fails(USAGE, "needs a name", PREPARE(.read = read_nothing));
    fails(USAGE, "a directory", PREPARE(.path = rig.home.text));
    fails(USAGE, "not a regular file", PREPARE(.path = "/dev/null"));
    fails(NOT_FOUND, "opening", PREPARE(.path = sub(&rig.home, "missing").text));
}

static void codes_and_ciphers_are_read_strictly(void **unused)
{
    static const char *const wrong[] = {"", "8", "8+", "+4", "8+4x", "8-4", " 8+4", "0+4", "8+0", "9+8"};
    (void)unused;
    open_network();
    put.copies = 3;
    succeeds(client_erasure_parse("12+4", &put, no_error()));
    assert_true(put.erasure_data == 12 && put.erasure_parity == 4 && !put.copies);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) fails(USAGE, "", client_erasure_parse(wrong[i], &put, no_error()));
    assert_int_equal(client_quote_enc(&(struct dsdn_put_options){.cipher = "AES-256-GCM"}), DSDN_FILE_AES);
    assert_int_equal(client_quote_enc(&(struct dsdn_put_options){.cipher = "aes"}), DSDN_FILE_AES);
    succeeds(PREPARE(NAMED, .cipher = "XChaCha20-Poly1305"));
    succeeds(PREPARE(NAMED, .cipher = "xchacha"));
    assert_int_equal(client_quote_enc(&put), DSDN_FILE_XCHACHA);
}

static void a_quote_counts_the_nodes_that_take_chunks(void **unused)
{
    struct quote_placement p;
    (void)unused;
    open_with_file(30);
    succeeds(PREPARE(NAMED, .copies = 4));
    succeeds(client_quote_placement(rig.client, &put, &p, no_error()));
    assert_true(p.nodes == 3 && p.copies == 3 && p.zones == 1 && p.operators == 1);
    assert_int_equal(p.free_bytes, 3 * ((UINT64_C(100) << 30) - FILE_SIZE));
    succeeds(PREPARE(NAMED, .erasure_data = 2, .erasure_parity = 1));
    succeeds(client_quote_check_erasure(rig.client, &put, no_error()));
    put.erasure_parity = 2;
    fails(INCOMPLETE, "needs 4 nodes, but only 3", client_quote_check_erasure(rig.client, &put, no_error()));
}

/* ---- quotes ---- */

/* Of a file of one small chunk. */
static struct quote quote_of(uint32_t days, const uint8_t *object)
{
    struct quote q = {.paid = DSDN_RENT_LEAST, .chunks = 1};
    succeeds(PREPARE(NAMED, .days = days));
    client_quote_money(rig.client, &put, object, &q);
    return q;
}

static void each_chunk_pays_for_at_least_256_kib(void **unused)
{
    struct quote small, large, shared;
    (void)unused;
    open_network();
    succeeds(PREPARE(NAMED, .size = 10, .is_public = true));
    succeeds(client_quote_cut(rig.client, &put, &small, no_error()));
    assert_int_equal(small.paid, small.chunks * (256 << 10));
    assert_in_range(small.stored, 11, 1024);
    succeeds(PREPARE(NAMED, .size = 20 << 20));
    succeeds(client_quote_cut(rig.client, &put, &large, no_error()));
    assert_in_range(large.stored, large.size + 1, large.size + large.size / 100);
    assert_in_range(large.paid, large.stored + 1, large.stored + 2 * (256 << 10));
    put.reader_cnt = 2;
    succeeds(client_quote_cut(rig.client, &put, &shared, no_error()));
    assert_true(shared.stored > large.stored);
}

static void a_quote_is_what_the_upload_takes(void **unused)
{
    (void)unused;
    open_network();
    const struct quote q = quote_of(0, NULL);
    assert_true(q.rented && q.days == 30 && q.spendable == 1000 * TOKEN);
    assert_int_equal(q.cost, 30 * DAY_S * COPIES);
    assert_in_range(q.pay, (30 * DAY_S + GRACE_S) * COPIES, (30 * DAY_S + GRACE_S + 3600) * COPIES);
    gives(OK, rent_pay(&chain, BOB, BOB, q.pay));
    file_store(&chain, &file, BOB, 1, COPIES);
    assert_int_equal(1000 * TOKEN - chain_balance(&chain, BOB), q.pay + q.fee);

    assert_int_equal(quote_of(30, file.id).pay, 0);
    assert_in_range(quote_of(30, NULL).pay, q.pay - 3600 * COPIES, q.pay + 3600 * COPIES);
    assert_int_equal(quote_of(30, NULL).fee, q.fee - ROW_FEE);
    assert_int_equal(quote_of(1, NULL).days, 1);
    gives(OK, file_delete(&chain, &file));
    assert_int_equal(quote_of(90, file.id).pay, quote_of(90, NULL).pay);
    chain_set(&chain, "storage_price", 0);
    assert_false(quote_of(30, NULL).rented);
}

static void a_quote_has_gas_for_each_transaction(void **unused)
{
    (void)unused;
    open_network();
    const uint64_t rows = quote_of(30, NULL).fee;
    chain_set(&chain, "gas_price_min", GAS_PRICE);
    const struct quote q = quote_of(30, NULL);
    const uint64_t gas = client_fee_bound(rig.client, dsdn_EVENT_rent_paid, 120, 1) + client_fee_bound(rig.client, dsdn_EVENT_object_declared, 120, 1) +
                         client_fee_bound(rig.client, dsdn_EVENT_chunk_declared, 120, 1);
    assert_true(gas && q.fee >= rows + gas);
    struct quote two = {.paid = 2 * DSDN_RENT_LEAST, .chunks = 2};
    client_quote_money(rig.client, &put, NULL, &two);
    assert_int_equal(two.fee - q.fee, (2 + COPIES) * ROW_FEE + client_fee_bound(rig.client, dsdn_EVENT_chunk_declared, 120, 1) +
                                          COPIES * dsdn_proof_fee(rig_state()));
}

static void a_resumed_upload_is_quoted_only_the_chunks_that_are_not_declared(void **unused)
{
    struct quote two = {.paid = 2 * DSDN_RENT_LEAST, .chunks = 2};
    (void)unused;
    open_with_file(300);
    chain_set(&chain, "gas_price_min", GAS_PRICE);
    assert_int_equal(quote_of(30, file.id).fee, 0);
    client_quote_money(rig.client, &put, file.id, &two);
    assert_int_equal(two.fee, (2 + COPIES) * ROW_FEE +
                                  client_fee_bound(rig.client, dsdn_EVENT_rent_paid, 120, 1) +
                                  client_fee_bound(rig.client, dsdn_EVENT_chunk_declared, 120, 1) +
                                  COPIES * dsdn_proof_fee(rig_state()));
    chain_set(&chain, "gas_price_min", 0);
    rig_event(BOB, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = file.id});
    assert_int_equal(quote_of(30, file.id).fee, quote_of(30, NULL).fee);
}

/* ---- paying for an upload ---- */

/* No node gets the bytes, so the upload stalls once it is declared. */
INSTEAD(int, dsdn_client_push,
        (struct dsdn_client * c, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)push, (void)now_ms, (void)id, (void)why;
    return DSDN_OK;
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

static int upload(const char *source, const char *content)
{
    const struct path path = sub(&rig.home, source);
    spew_private(path.text, content);
    dsdn_set_timeout(rig.client, 5);
    return dsdn_put_file(rig.client,
                         &(struct dsdn_put_options){
                             .struct_size = sizeof put, .path = path.text, .name = "name", .is_public = true},
                         NULL, no_error());
}

static void a_resumed_upload_asks_again_only_if_the_file_has_changed(void **unused)
{
    (void)unused;
    open_network();
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    rig.declines = true;
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    fails(INTERRUPTED, "declined", upload("a", "two"));
}

static void an_unfinished_public_file_is_not_paid_again_from_another_path(void **unused)
{
    (void)unused;
    open_network();
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    const uint64_t before = chain_balance(&chain, BOB);
    fails(INCOMPLETE, "again to resume", upload("b", "one"));
    assert_int_equal(chain_balance(&chain, BOB), before);
    rig.declines = true;
    fails(INTERRUPTED, "declined", upload("c", "two"));
    assert_int_equal(chain_balance(&chain, BOB), before);
}

static void without_a_token_price_a_declared_upload_goes_on(void **unused)
{
    (void)unused;
    open_network();
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    chain_set(&chain, "tariff_mode", 2);
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    fails(INCOMPLETE, "STALE_PRICE", upload("a", "two"));
}

static void without_a_token_price_an_older_version_is_not_deleted(void **unused)
{
    (void)unused;
    open_network();
    fails(INCOMPLETE, "again to resume", upload("a", "one"));
    rig_pass(SECOND_MS);
    fails(INCOMPLETE, "again to resume", upload("b", "two"));
    chain_set(&chain, "tariff_mode", 2);
    const uint64_t before = nonce_of(BOB);
    fails(INCOMPLETE, "STALE_PRICE", upload("a", "one"));
    assert_int_equal(nonce_of(BOB), before);
}

static int pay_ahead(struct quote q, bool confirm)
{
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    return agent_end(rig.client, client_rent_ahead(rig.client, &q, confirm, no_error()));
}

static void bob_pays_from_another_command(void)
{
    rig_event(BOB, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){rig_key(BOB), {0, 1000}});
}

static void bob_does_something_else(void)
{
    rig_transfer(BOB, rig_key(ALICE), 1);
}

static void a_run_is_billed_for_more_days_of_files_that_are_stored(void **unused)
{
    struct job job = {.parts[JOB_PROGRAM] = {.bytes = {(const uint8_t *)"code", 4}, .name = "p"},
                      .asks = {.kind = DSDN_WORK_WASM, .replicas = 1}};
    struct file_entry entry = {.size = 4, .stored = true, .has_print = true, .name = "p"};
    uint8_t fingerprinted[] = {[64] = true, COPIES, 'p'}; /* hash, owner, public, copies, name */
    struct job_bill plain, longer;
    (void)unused;
    open_with_file(7 + 10);
    job.options.days = 9;
    dsdn_sha256("code", 4, fingerprinted);
    memcpy(fingerprinted + 32, rig_key(BOB), 32);
    dsdn_sha256(fingerprinted, sizeof fingerprinted, entry.print);
    memcpy(entry.object, file.id, 32);
    succeeds(client_files_add(rig.home.text, &entry, no_error()));
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    succeeds(client_job_bill(&job, rig.client, &plain, no_error()));
    assert_int_equal(plain.files, ROW_FEE);
    job.options.days = 365;
    succeeds(client_job_bill(&job, rig.client, &longer, no_error()));
    assert_in_range(longer.files - plain.files, 355 * DAY_S * COPIES, 356 * DAY_S * COPIES);
    assert_int_equal(longer.days, 365);
}

static uint64_t bill_of(const struct job *job)
{
    struct job_bill bill;
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    succeeds(agent_end(rig.client, client_job_bill(job, rig.client, &bill, no_error())));
    return bill.files;
}

/* Returns what it has cost. */
static uint64_t begin_upload(const struct job *job, int part)
{
    const uint64_t before = chain_balance(&chain, BOB);
    put = client_job_upload_options(job, part);
    dsdn_set_timeout(rig.client, 5);
    fails(INCOMPLETE, "again to resume", client_upload_for_workload(rig.client, &(struct upload_file){.put = &put}, 1, no_error()));
    return before - chain_balance(&chain, BOB);
}

static void a_run_is_not_billed_again_for_an_unfinished_upload(void **unused)
{
    struct job job = {.parts[JOB_PROGRAM] = {.bytes = {(const uint8_t *)"code", 4}, .name = "p"},
                      .asks = {.kind = DSDN_WORK_WASM, .replicas = 1}};
    (void)unused;
    open_network();
    job.options.days = 30;
    uint64_t bill = bill_of(&job);
    assert_int_equal(begin_upload(&job, JOB_PROGRAM) + ROW_FEE, bill);
    assert_int_equal(bill_of(&job), ROW_FEE);

    const struct path copy = sub(&rig.home, "p"); /* another path has another journal */
    spew_private(copy.text, "code");
    job.parts[JOB_PROGRAM].path = copy.text;
    assert_int_equal(bill_of(&job), ROW_FEE);
    assert_int_equal(begin_upload(&job, JOB_PROGRAM), 0);

    job.parts[JOB_INPUT] = (struct job_part){.bytes = {(const uint8_t *)"data", 4}, .name = "i"};
    bill = bill_of(&job);
    assert_int_equal(begin_upload(&job, JOB_INPUT) + ROW_FEE, bill);
}

static void an_upload_pays_only_what_was_confirmed(void **unused)
{
    struct quote q = {.rented = true, .days = 5, .cost = TOKEN, .pay = 2 * TOKEN, .fee = TOKEN, .spendable = 3 * TOKEN - 1};
    (void)unused;
    open_network();
    fails(INCOMPLETE, "3.00000000 tokens are needed for 5 days, and the balance is 2.99999999: 0.00000001 are missing", pay_ahead(q, true));
    q.spendable++;
    rig.declines = true;
    fails(INTERRUPTED, "declined", pay_ahead(q, true));
    assert_true(rig.price.amount == 3 * TOKEN && rig.price.days == 5 && rig.price.balance == q.spendable);
    assert_has(rig.notices, "1.00000000 tokens for 5 days; paying 2.00000000 now");
    fails(INTERRUPTED, "declined", pay_ahead((struct quote){.fee = 1}, true));
    succeeds(pay_ahead((struct quote){.fee = 0}, true));
    assert_int_equal(rig.submitted_cnt, 0);

    succeeds(pay_ahead(q, false));
    assert_int_equal(rent_info().paid, 2 * TOKEN);
    rig.declines = false;
    rig.meanwhile = bob_pays_from_another_command;
    succeeds(pay_ahead(q, true));
    rig.meanwhile = bob_does_something_else;
    fails(INCOMPLETE, "used nonce", pay_ahead(q, true));
    q.pay = 0;
    succeeds(pay_ahead(q, true));
    assert_has(rig.notices, "already paid");
    assert_int_equal(rig.submitted_cnt, 3);
}

static const struct job two_files = {.parts = {[JOB_PROGRAM] = {.bytes = {(const uint8_t *)"code", 4}, .name = "p"},
                                               [JOB_INPUT] = {.bytes = {(const uint8_t *)"data", 4}, .name = "i"}}};

static void a_declaration_does_not_wait_for_its_payment(void **unused)
{
    (void)unused;
    open_network();
    rig.stalled = true;
    put = client_job_upload_options(&two_files, JOB_PROGRAM);
    dsdn_set_timeout(rig.client, 5);
    fails(INCOMPLETE, "not in the log yet", dsdn_put_file(rig.client, &put, NULL, no_error()));
    assert_int_equal(rig.held_cnt, 2);
    assert_int_equal(held_bundle(1).nonce, held_bundle(0).nonce + 1);
}

static void an_upload_fails_if_its_payment_is_lost(void **unused)
{
    (void)unused;
    open_network();
    put = client_job_upload_options(&two_files, JOB_PROGRAM);
    rig.meanwhile = bob_does_something_else;
    fails(INCOMPLETE, "used nonce", dsdn_put_file(rig.client, &put, NULL, no_error()));
}

static void the_files_of_a_run_are_declared_together(void **unused)
{
    const struct dsdn_put_options puts[] = {client_job_upload_options(&two_files, JOB_PROGRAM),
                                            client_job_upload_options(&two_files, JOB_INPUT)};
    const struct upload_file files[] = {{.put = &puts[0]}, {.put = &puts[1]}};
    const struct work_funding funding = {.rent = 10 * TOKEN, .tokens = TOKEN};
    struct work_visit visit;
    (void)unused;
    open_network();
    dsdn_set_timeout(rig.client, 5);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_work_fund(rig.client, &funding, no_error()));
    rig.stalled = true;
    succeeds(client_work_enter(rig.client, 0, &visit, no_error()));
    fails(INCOMPLETE, "again to resume", client_upload_for_workload(rig.client, files, 2, no_error()));
    succeeds(agent_end(rig.client, client_work_leave(rig.client, &visit, DSDN_OK)));
    assert_int_equal(rig.held_cnt, 2);
}

/* ---- keeping the date ---- */

/* Pays for one more small file as an upload does, and stores it. */
static void write_file(struct file *f, uint32_t number, uint32_t days)
{
    rig.notices[0] = 0;
    succeeds(pay_ahead(quote_of(days, NULL), true));
    chain.nonces[BOB] = nonce_of(BOB);
    file_store(&chain, f, BOB, number, COPIES);
}

static uint64_t paid_days(void)
{
    return (rent_info().arrears_ms - chain.time_ms + DAY_MS / 2) / DAY_MS;
}

static void remove_file(const struct file *f)
{
    chain.nonces[BOB] = nonce_of(BOB);
    gives(OK, file_delete(&chain, f));
    for (int i = 0; i < COPIES; i++) gives(OK, file_remove(&chain, f, NODE_0 + i, NODE_0 + i, 0));
}

static void a_write_keeps_a_date_that_anybody_has_paid_for(void **unused)
{
    struct file more[2];
    (void)unused;
    open_with_file(7 + 200);
    write_file(&more[0], 2, 0);
    assert_int_equal(paid_days(), 200);
    assert_has(rig.notices, "still last until");
    gives(OK, rent_pay(&chain, ALICE, BOB, 2 * 100 * DAY_S * COPIES));
    write_file(&more[1], 3, 1);
    assert_int_equal(paid_days(), 300);
}

static void rotating_backups_do_not_inflate_the_lease(void **unused)
{
    struct file backups[6];
    (void)unused;
    open_network();
    rig_turn_renewal_off();
    write_file(&backups[0], 1, 90);
    for (uint32_t i = 1; i < 6; i++) {
        write_file(&backups[i], i + 1, 0);
        assert_int_equal(paid_days(), 90);
        assert_lacks(rig.notices, "warning");
        remove_file(&backups[i - 1]);
    }
    assert_has(rig.notices, "spare rent");
}

static void a_date_that_costs_a_fortune_is_given_up_with_a_warning(void **unused)
{
    static const struct {
        uint64_t days, chunks;
        bool keeps;
    } cases[] = {{365, 500, true}, {365, 600, false}, {3000, 1, true}, {3000, 2, false}, {40000, 4, false}};
    char date[REPORT_DATE_LEN];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct quote q = {.paid = cases[i].chunks * DSDN_RENT_LEAST, .chunks = 1};
        if (i) rig_end(unused);
        open_with_file(7 + cases[i].days);
        report_date(NULL, rent_info().deletion_ms, date);
        date[strlen("2000-01-01")] = 0;
        succeeds(PREPARE(NAMED));
        client_quote_money(rig.client, &put, NULL, &q);
        succeeds(pay_ahead(q, true));
        assert_has(rig.notices, date);
        assert_has(rig.notices, cases[i].keeps
                                    ? "still last until"
                                    : "warning: with this, all data of the lease is deleted earlier");
        assert_true(cases[i].keeps || q.pay <= cases[i].chunks * 37 * DAY_S * COPIES);
    }
}

static int keep_alive(uint32_t days)
{
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    return agent_end(rig.client, client_rent_keep_alive(rig.client, rig_key(BOB), days, no_error()));
}

static void a_write_without_changes_renews_or_fails_near_the_end(void **unused)
{
    (void)unused;
    open_with_file(7 + 23);
    succeeds(keep_alive(0));
    assert_int_equal(rig.submitted_cnt, 0);
    rig_pass(DAY_MS);
    succeeds(keep_alive(0));
    assert_int_equal(paid_days(), 30);
    succeeds(keep_alive(32));
    assert_int_equal(paid_days(), 32);
    rig_event(BOB, dsdn_EVENT_rent_paid,
              &(struct dsdn_ev_rent_paid){rig_key(CAROL), {0, chain_balance(&chain, BOB) - ROW_FEE}});
    rig_pass(24 * DAY_MS);
    succeeds(keep_alive(0));
    assert_has(rig.notices, "not renewed in full");
    rig_pass(2 * DAY_MS);
    fails(INCOMPLETE, "stored only until", keep_alive(0));
}

/* A day passes, with a report of the token price.  Withdrawing a unit applies the new price to the lease, as
 * any upload would. */
static void pass_tariff_day(uint64_t token_price)
{
    rig_pass(DAY_MS);
    struct dsdn_context c = {.state = rig_state(), .time_ms = chain.time_ms};
    dsdn_economy_window(&c, &(struct dsdn_observed){.price = token_price});
    dsdn_state_settle(rig_state());
    (void)rent_withdraw(&chain, BOB, 1);
}

static void the_date_foresees_what_the_live_tariff_charges(void **unused)
{
    (void)unused;
    open_with_file(7 + 365);
    chain.unchecked = true;
    chain_set(&chain, "tariff_mode", DSDN_TARIFF_LIVE);
    for (uint32_t table = 0; table < 2; table++)
        assert_int_equal(
            dsdn_table_reserve(&rig_state()->tables[table ? dsdn_TABLE_tariff : dsdn_TABLE_economy], 1, NULL),
            0);
    dsdn_economy_open(&(struct dsdn_context){.state = rig_state()});
    dsdn_state_settle(rig_state());
    chain_set(&chain, "tariff_storage_max", 4 * PRICE);
    pass_tariff_day(1);
    const uint64_t foreseen_ms = rent_info().arrears_ms;
    assert_in_range(paid_days(), 100, 120);
    while (!rent_info().debt) pass_tariff_day(1);
    assert_in_range(chain.time_ms, foreseen_ms, foreseen_ms + DAY_MS);
}

/* ---- the rent commands ---- */

static void the_rent_is_described_until_the_files_are_deleted(void **unused)
{
    (void)unused;
    open_with_file(37);
    struct dsdn_rent_info info = rent_info();
    assert_true(info.price == (uint64_t)PRICE && info.paid == 37 * DAY_S * COPIES && info.unused == info.paid);
    assert_int_equal(info.bytes, COPIES * DSDN_RENT_LEAST);
    assert_in_range(info.arrears_ms, T0 + 30 * DAY_MS - SECOND_MS, T0 + 30 * DAY_MS + SECOND_MS);
    assert_in_range(info.deletion_ms, T0 + 37 * DAY_MS - SECOND_MS, T0 + 37 * DAY_MS + SECOND_MS);
    assert_true(!info.renew_soon && !info.used_up && !info.debt && !info.expired_cnt);
    fails(NOT_FOUND, "no file was lost", client_rent_dismiss_loss(rig.client, no_error()));

    chain.time_ms += 31 * DAY_MS; /* the log is idle */
    info = rent_info();
    assert_int_equal(info.unused, 6 * DAY_S * COPIES);
    assert_true(info.renew_soon && info.debt && !info.used_up && info.arrears_ms == chain.time_ms);
    const uint32_t row = dsdn_query_object(rig_state(), rig_key(BOB), file.id);
    succeeds(client_rent_check_object(rig.client, row, no_error()));
    assert_false(client_rent_loss_pending(rig.client, rig_key(BOB)));

    rig_pass(0);
    rig_pass(8 * DAY_MS);
    info = rent_info();
    assert_true(info.used_up && info.expired_cnt == 1);
    fails(NOT_FOUND, "the rent ran out", client_rent_check_object(rig.client, row, no_error()));
    assert_true(client_rent_loss_pending(rig.client, rig_key(BOB)));
    spew_private(sub(&rig.home, "rent-dismissed").text, "1\n"); /* an earlier loss */
    assert_true(client_rent_loss_pending(rig.client, rig_key(BOB)));
    spew_private(sub(&rig.home, "rent-dismissed").text, "99999999999999\n"); /* a loss that was rolled back */
    assert_true(client_rent_loss_pending(rig.client, rig_key(BOB)));
    succeeds(client_rent_dismiss_loss(rig.client, no_error()));
    assert_false(client_rent_loss_pending(rig.client, rig_key(BOB)));
    succeeds(dsdn_pay_rent(rig.client, NULL, TOKEN, no_error()));
    assert_false(rent_info().used_up);
    rig_become(CAROL);
    assert_true(client_rent_loss_pending(rig.client, rig_key(BOB)));
}

static void a_payment_leaves_enough_for_its_fee(void **unused)
{
    struct dsdn_rent_info carol = {.struct_size = sizeof carol};
    (void)unused;
    open_network();
    leave_bob(TOKEN);
    chain_set(&chain, "gas_price_min", GAS_PRICE);
    const uint64_t most = TOKEN - client_fee_of(rig.client, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){rig_key(CAROL), {0, 1}});
    fails(INCOMPLETE, "after the fee; nothing was paid", dsdn_pay_rent(rig.client, rig_key(CAROL), most + 1, no_error()));
    succeeds(dsdn_pay_rent(rig.client, rig_key(CAROL), most, no_error()));
    assert_int_equal(chain_balance(&chain, BOB), 0);
    succeeds(dsdn_get_rent(rig.client, rig_key(CAROL), &carol, no_error()));
    assert_true(carol.paid == most && !rent_info().paid);
    assert_int_equal(carol.deletion_ms, UINT64_MAX);
}

static void the_first_payment_leaves_enough_for_the_lease(void **unused)
{
    (void)unused;
    open_network();
    leave_bob(TOKEN);
    chain_set(&chain, "row_fee", ROW_FEE);
    fails(INCOMPLETE, "after the fee; nothing was paid", dsdn_pay_rent(rig.client, NULL, TOKEN - ROW_FEE + 1, no_error()));
    succeeds(dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    succeeds(dsdn_pay_rent(rig.client, NULL, TOKEN - ROW_FEE - 1, no_error()));
    assert_int_equal(chain_balance(&chain, BOB), 0);
}

static uint64_t paid;

static int renew(uint32_t days, uint64_t limit)
{
    paid = UINT64_MAX;
    return dsdn_renew_rent(rig.client, NULL, days, limit, &paid, no_error());
}

static void a_renewal_tops_up_to_sixty_days_once_a_quarter_is_used(void **unused)
{
    (void)unused;
    open_with_file(46 + 7);
    assert_false(client_rent_is_due(rig.client, rig_key(BOB), 0));
    assert_true(client_rent_is_due(rig.client, rig_key(BOB), 62));
    succeeds(renew(0, 0));
    assert_true(!paid && !rig.submitted_cnt && !rig.asked_cnt);
    rig_pass(2 * DAY_MS);
    assert_true(client_rent_is_due(rig.client, rig_key(BOB), 0));
    rig.declines = true;
    fails(INTERRUPTED, "declined", renew(0, 0));
    assert_true(!paid && !rig.submitted_cnt);
    rig.declines = false;
    succeeds(renew(0, rig.price.amount));
    assert_in_range(paid, 16 * DAY_S * COPIES, (16 * DAY_S + 3600) * COPIES);
    assert_true(rig.price.amount == paid && rig.price.days == 60);
    assert_in_range(rent_info().arrears_ms, chain.time_ms + 60 * DAY_MS, chain.time_ms + 60 * DAY_MS + HOUR_MS);
}

static void a_renewal_pays_what_it_can(void **unused)
{
    (void)unused;
    open_with_file(10);
    leave_bob(2000000);
    fails(INCOMPLETE, "raise the limit", renew(100, 1000000));
    assert_int_equal(paid, 1000000);
    chain_set(&chain, "gas_price_min", GAS_PRICE);
    const uint64_t fee = client_fee_of(rig.client, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){rig_key(BOB), {0, 1}});
    fails(INCOMPLETE, "send them to the account dsdn1", renew(100, 1000000));
    assert_int_equal(paid, 1000000 - 2 * fee);
    assert_int_equal(rig.price.amount, paid + fee);
    assert_int_equal(chain_balance(&chain, BOB), fee);
    fails(INCOMPLETE, "send them to the account dsdn1", renew(100, 0));
    assert_true(!paid && rig.submitted_cnt == 2);
}

static void a_minute_passes(void)
{
    chain.time_ms += MINUTE_MS;
}

static void a_withdrawal_allows_a_minute_for_reaching_the_log(void **unused)
{
    struct dsdn_lease_now lease;
    (void)unused;
    open_with_file(100);
    assert_true(dsdn_rent_lease(rig_state(), rig_key(BOB), chain.time_ms, &lease));
    const uint64_t most = lease.spare - 60 * COPIES, before = chain_balance(&chain, BOB);
    char advice[64];
    (void)snprintf(advice, sizeof advice, "0.%08llu", (unsigned long long)(most - 600 * COPIES));
    advice[8] = 0;
    fails(INCOMPLETE, advice, dsdn_withdraw_rent(rig.client, most + 1, no_error()));
    succeeds(dsdn_withdraw_rent(rig.client, 5, no_error()));
    assert_int_equal(chain_balance(&chain, BOB), before + 5);
    rig.meanwhile = a_minute_passes;
    succeeds(dsdn_withdraw_rent(rig.client, 0, no_error()));
    assert_int_equal(chain_balance(&chain, BOB), before + most);
    fails(INCOMPLETE, "nothing can be withdrawn", dsdn_withdraw_rent(rig.client, 0, no_error()));
}

static void a_network_without_rent_says_so(void **unused)
{
    (void)unused;
    rig_begin();
    chain_open(&chain, &(struct chain_options){.version = NEWEST_MAJOR});
    rig_become(BOB);
    fails(USAGE, "storage is free", dsdn_get_rent(rig.client, NULL, NULL, no_error()));
    fails(USAGE, "storage is free", dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    fails(USAGE, "storage is free", dsdn_withdraw_rent(rig.client, 1, no_error()));
    fails(USAGE, "storage is free", renew(0, 0));
    assert_true(!paid && !rig.client->depth);
}

/* ---- retiring a node.  Nothing moves its replicas here. ---- */

static struct retire_result retired;

static int retire(struct retire_request request)
{
    request.prefix = hex_of(rig_key(NODE_0), 8);
    return client_node_retire(rig.client, &request, &retired, no_error());
}

static const struct dsdn_row_node *first_node(void)
{
    return chain_node_at(&chain, rig_key(NODE_0));
}

static void an_empty_node_leaves_at_once(void **unused)
{
    (void)unused;
    open_network();
    gives(OK, chain_deposit(&chain, ALICE, rig_key(NODE_0), DSDN_NODE_ROLE_STORAGE, 7 * TOKEN));
    fails(USAGE, "another operator", retire((struct retire_request){0}));
    rig_become(ALICE);
    succeeds(retire((struct retire_request){.no_wait = true}));
    assert_true(first_node()->retiring && !retired.left && retired.staked == 7 * TOKEN);
    succeeds(retire((struct retire_request){0}));
    assert_true(first_node()->status == DSDN_NODE_CLOSED && retired.left && !retired.liable);
    assert_memory_equal(retired.node, rig_key(NODE_0), 32);
    succeeds(retire((struct retire_request){0}));
    assert_true(retired.left && rig.submitted_cnt == 2);
}

static void only_force_leaves_chunks_with_fewer_replicas(void **unused)
{
    (void)unused;
    open_with_file(30);
    rig_become(ALICE);
    fails(INCOMPLETE, "or use --force", retire((struct retire_request){0}));
    assert_has(rig.notices, "1 chunk (1000 bytes) left to move; 0 without");
    assert_true(first_node()->retiring && !retired.left);
    succeeds(retire((struct retire_request){.force = true}));
    assert_true(retired.left && retired.liable);
    fails(INCOMPLETE, "It has no last copy", retire((struct retire_request){0}));
    succeeds(retire((struct retire_request){.force = true}));
    assert_true(retired.liable);
}

static void a_node_with_a_last_replica_stays(void **unused)
{
    (void)unused;
    open_network();
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    for (uint32_t i = 0; !first_node()->replica_cnt; i++) file_store(&chain, &file, BOB, i, 1);
    rig_become(ALICE);
    uint64_t begun = rig.ticks;
    fails(INCOMPLETE, "no progress for 10 s, with 1 chunk left", retire((struct retire_request){.force = true}));
    assert_in_range(rig.ticks - begun, 10000, 12000);
    assert_int_not_equal(first_node()->status, DSDN_NODE_CLOSED);
    rig_event(ALICE, dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){rig_key(NODE_0)});
    fails(INCOMPLETE, "(1 without another replica)", retire((struct retire_request){.force = true}));
}

static void cancel_the_retirement(void)
{
    if (first_node()->retiring) rig_event(ALICE, dsdn_EVENT_node_retiring, &(struct dsdn_ev_node_retiring){rig_key(NODE_0), 0});
}

static void a_cancelled_retirement_ends_the_command(void **unused)
{
    (void)unused;
    open_network();
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    for (uint32_t i = 0; !first_node()->replica_cnt; i++) file_store(&chain, &file, BOB, i, 1);
    rig_become(ALICE);
    rig.on_turn = cancel_the_retirement;
    fails(INCOMPLETE, "no longer retiring", retire((struct retire_request){0}));
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_options_of_an_upload_are_checked),
        TEST(codes_and_ciphers_are_read_strictly),
        TEST(a_quote_counts_the_nodes_that_take_chunks),
        TEST(each_chunk_pays_for_at_least_256_kib),
        TEST(a_quote_is_what_the_upload_takes),
        TEST(a_quote_has_gas_for_each_transaction),
        TEST(a_resumed_upload_is_quoted_only_the_chunks_that_are_not_declared),
        TEST(a_resumed_upload_asks_again_only_if_the_file_has_changed),
        TEST(an_unfinished_public_file_is_not_paid_again_from_another_path),
        TEST(without_a_token_price_a_declared_upload_goes_on),
        TEST(without_a_token_price_an_older_version_is_not_deleted),
        TEST(a_run_is_billed_for_more_days_of_files_that_are_stored),
        TEST(a_run_is_not_billed_again_for_an_unfinished_upload),
        TEST(a_declaration_does_not_wait_for_its_payment),
        TEST(an_upload_fails_if_its_payment_is_lost),
        TEST(the_files_of_a_run_are_declared_together),
        TEST(an_upload_pays_only_what_was_confirmed),
        TEST(a_write_keeps_a_date_that_anybody_has_paid_for),
        TEST(rotating_backups_do_not_inflate_the_lease),
        TEST(a_date_that_costs_a_fortune_is_given_up_with_a_warning),
        TEST(a_write_without_changes_renews_or_fails_near_the_end),
        TEST(the_date_foresees_what_the_live_tariff_charges),
        TEST(the_rent_is_described_until_the_files_are_deleted),
        TEST(a_payment_leaves_enough_for_its_fee),
        TEST(the_first_payment_leaves_enough_for_the_lease),
        TEST(a_renewal_tops_up_to_sixty_days_once_a_quarter_is_used),
        TEST(a_renewal_pays_what_it_can),
        TEST(a_withdrawal_allows_a_minute_for_reaching_the_log),
        TEST(a_network_without_rent_says_so),
        TEST(an_empty_node_leaves_at_once),
        TEST(only_force_leaves_chunks_with_fewer_replicas),
        TEST(a_node_with_a_last_replica_stays),
        TEST(a_cancelled_retirement_ends_the_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
