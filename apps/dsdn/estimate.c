/* estimate.c: what an upload would come to, by the state as it is. */
#include "apps/dsdn/image.h"
#include "apps/dsdn/stored.h"

#include "products/storage/client/backup/costs.h"
#include "products/storage/client/buckets/space_quote.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/files/tier.h"
#include "products/storage/client/folders/measure.h"
#include "client/money/rent.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/result.h"
#include "roles/amount.h"
#include "roles/rent/queries.h"
#include "roles/work/queries.h"
#include "views/tokens.h"
#include "views/client/wallet.h"

/* Options that only this file reads. */
static struct {
    bool measure;
    uint64_t egress_gib;
} own;

static void print_money(const struct quote *q, uint64_t copies)
{
    char rent[CLI_TOKENS_LEN], pay[CLI_TOKENS_LEN], fee[CLI_TOKENS_LEN], there[CLI_TOKENS_LEN];
    if (q->rented && q->paid != q->stored)
        say_line(spoken("counted      %llu bytes for rent: each chunk counts as at least 256 KiB"), (unsigned long long)q->paid * copies);
    if (q->rented && q->pay)
        say_line(spoken("rent         %s tokens for %s; %s to pay now, including fees"), cli_tokens_text(q->cost, rent),
                 SPOKEN_COUNTED(q->days, "day", "days"), cli_tokens_text(client_quote_needed(q), pay));
    else if (q->rented)
        say_line(spoken("rent         %s tokens for %s, already paid"), cli_tokens_text(q->cost, rent),
                 SPOKEN_COUNTED(q->days, "day", "days"));
    if (q->fee || q->rented)
        say_line(spoken("fee          %s tokens; the balance is %s"), cli_tokens_text(q->fee, fee),
                 cli_tokens_text(q->spendable, there));
    else
        say_line("%s", spoken("fee          none on this network"));
    if (q->deposit)
        say_line(spoken("deposit      %s tokens of the fee return about a week after deletion"),
                 cli_tokens_text(q->deposit, fee));
    if (q->reserve)
        say_line(spoken("reserve      %s more tokens move to your space, for later fees"), cli_tokens_text(q->reserve, fee));
}

static int tell_lock(const struct visit *v, const struct quote *q, const struct dsdn_put_options *put,
                     struct dsdn_error *error)
{
    const struct dsdn *a = v->session.client;
    char tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint64_t cost;
    int rc = client_lock_quote(a, put, q, &cost, error);
    if (rc) return rc;
    const size_t copies = put->erasure_data ? put->erasure_parity + 1 : put->copies ? put->copies : 3;
    if (v->space) cost = dsdn_capped_add(cost, backup_lock_fees(v->space, (uint8_t)copies));
    say_line(spoken("lock         %s tokens more, until %s; it cannot be undone"),
             cli_tokens_text(cost, tokens), report_date(spoken, agent_now(a) + put->lock_s * 1000, date));
    dsdn_text_member_decimal(answer_details(), "lock", cost);
    return DSDN_OK;
}

static void note_upload(const struct quote *q, const struct quote_placement *plan, uint32_t copies)
{
    struct dsdn_text *t = answer_details();
    dsdn_text_member_u64(t, "size", q->size);
    dsdn_text_member_u64(t, "chunks", q->chunks);
    dsdn_text_member_u64(t, "sent_bytes", q->stored);
    dsdn_text_member_u64(t, "stored_bytes", q->stored * copies);
    dsdn_text_member_u64(t, "copies", copies);
    dsdn_text_member_u64(t, "zones", plan->zones);
    dsdn_text_member_u64(t, "nodes", plan->nodes);
    dsdn_text_member_decimal(t, "free_bytes", plan->free_bytes);
    dsdn_text_member_u64(t, "days", q->days);
    dsdn_text_member_decimal(t, "rent", q->cost);
    dsdn_text_member_decimal(t, "rent_due", q->pay);
    dsdn_text_member_decimal(t, "fee", q->fee);
    if (q->deposit) dsdn_text_member_decimal(t, "deposit", q->deposit);
    if (q->reserve) dsdn_text_member_decimal(t, "reserve", q->reserve);
    dsdn_text_member_decimal(t, "needed", client_quote_needed(q));
    dsdn_text_member_decimal(t, "balance", q->spendable);
}

static void print_sizes(const struct quote *q, const struct dsdn_put_options *put, const struct quote_placement *plan)
{
    const uint32_t copies = put->copies, pieces = (uint32_t)(put->erasure_data + put->erasure_parity);
    say_line(is_folder(put->path) ? spoken("folder       %s") : spoken("file         %s"), SPOKEN_COUNTED(q->size, "byte", "bytes"));
    if (pieces) {
        say_line(spoken("stored       %llu bytes: %u pieces, in %s"), (unsigned long long)q->stored, q->chunks,
                 SPOKEN_COUNTED(plan->zones < q->chunks ? plan->zones : q->chunks, "zone", "zones"));
    } else {
        say_line(spoken("sent         %llu bytes in %s; the nodes make the other copies"), (unsigned long long)q->stored,
                 SPOKEN_COUNTED(q->chunks, "chunk", "chunks"));
        say_line(spoken("stored       %llu bytes: %s, in %s"), (unsigned long long)q->stored * copies,
                 SPOKEN_COUNTED(copies, "copy", "copies"), SPOKEN_COUNTED(plan->zones, "zone", "zones"));
    }
}

/* A run stores its files on other terms, and has a bill of its own.  So `for_run` leaves the price of an upload to JSON. */
static int tell_upload(const struct visit *v, const struct quote *q, const struct dsdn_put_options *put, bool for_run, struct dsdn_error *error)
{
    const struct dsdn *a = v->session.client;
    struct quote_placement plan;
    const uint32_t copies = put->copies;
    int rc = client_quote_check_erasure(a, put, error);
    if (!rc) rc = client_tier_offer_file(a, put, error);
    if (!rc) rc = client_quote_placement(a, put, &plan, error);
    if (rc) return rc;
    print_sizes(q, put, &plan);
    print_durability(plan.durability);
    say_line(spoken("room         %llu bytes free on %s"), (unsigned long long)plan.free_bytes, SPOKEN_COUNTED(plan.nodes, "node", "nodes"));
    if (!for_run) print_money(q, copies);
    if (put->lock_s && (rc = tell_lock(v, q, put, error))) return rc;
    if (!for_run) client_rent_tell_move(a, a->key.public_key, &q->keeper, q->after_ms);
    note_upload(q, &plan, copies);
    if (put->tier) dsdn_text_member_string(answer_details(), "tier", tier_terms[client_tier_of(put)].name);
    if (!plan.copies)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node can take a copy now: %s",
                         plan.free_bytes
                             ? "the active nodes are too full, or were registered in the last minute"
                             : "none is active and has free space");
    if (plan.copies < copies)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "only %s can take a copy now; --copies %u would succeed",
                         COUNTED(plan.copies, "node", "nodes"), plan.copies);
    if (q->stored * copies > plan.free_bytes) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes do not have enough free space");
    return DSDN_OK;
}

static bool is_runnable(const char *path, bool *module)
{
    uint8_t head[512] = {0};
    FILE *file = fopen(path, "rbe");
    size_t len = file ? fread(head, 1, sizeof head, file) : 0;
    if (file) fclose(file);
    *module = !dsdn_is_program((struct dsdn_view){head, len});
    return client_job_is_runnable((struct dsdn_view){head, len});
}

static bool is_program(const char *path)
{
    bool module;
    return names_image(path) || is_runnable(path, &module);
}

static void tell_resources(struct dsdn_wasm_run *run)
{
    struct dsdn_wasm_image end;
    struct dsdn_wasm_traffic traffic = dsdn_wasm_traffic(run);
    dsdn_wasm_look(run, &end);
    say_line(spoken("memory       %llu bytes at its peak"), (unsigned long long)end.len[DSDN_WASM_MEMORY]);
    say_line(spoken("read         %llu bytes of input and store"), (unsigned long long)traffic.read);
    say_line(spoken("written      %llu bytes to output and store"), (unsigned long long)traffic.written);
    dsdn_text_member_u64(answer_details(), "memory_bytes", end.len[DSDN_WASM_MEMORY]);
    dsdn_text_member_u64(answer_details(), "read_bytes", traffic.read);
    dsdn_text_member_u64(answer_details(), "written_bytes", traffic.written);
}

static int tell_file_calls(const struct job *j, struct dsdn_error *error)
{
    uint64_t calls;
    int rc = client_job_count_file_calls(j, &calls, error);
    if (rc) return rc == DSDN_E_NOT_FOUND || rc == DSDN_E_TOO_LARGE ? DSDN_OK : rc;
    say_line(spoken("file ops     %llu, including standard input and output"), (unsigned long long)calls);
    dsdn_text_member_u64(answer_details(), "fs_ops", calls);
    return DSDN_OK;
}

static int tell_steps(struct job *j, struct dsdn_error *error)
{
    unsigned long long allowed = j->asks.steps_max;
    uint64_t begun = clock_ticks();
    int rc = client_job_try(j, UINT64_MAX, UINT64_MAX, error);
    unsigned long long steps = j->asks.steps_max;
    if (rc) return rc;
    if (j->used_up)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the program does not finish within --steps %llu; the maximum is %llu", allowed,
                         DSDN_WASM_STEPS_MAX);
    say_line(spoken("steps        %llu, measured locally"), steps);
    bool slow = clock_ticks() - begun > JOB_TRY_MS / 2;
    tell_resources(j->workload.run);
    if ((rc = tell_file_calls(j, error))) return rc;
    if (steps <= DSDN_WORK_LIGHT_STEPS && !slow) return DSDN_OK;
    (void)client_job_need_second_node(j); /* the bill shows it */
    if (j->unlinked.bytes.len && !(j->options.seed && j->options.start_s)) steps += steps / 4; /* the run gets another seed and time */
    if (steps < allowed)
        say_line(spoken("             pass --steps %llu: `dsdn run` measures only briefly, and may otherwise reserve %llu"), steps, allowed);
    return DSDN_OK;
}

static int tell_limits(struct job *j, struct dsdn_error *error)
{
    struct job_measures took;
    int rc = client_job_measure(j, &took, error);
    if (rc) return rc;
    unsigned long long seconds = j->asks.steps_max / 1000000000;
    say_line(spoken("measured     %llu ms, and %llu ms of processor time"), (unsigned long long)took.run_ms, (unsigned long long)took.processor_ms);
    say_line(spoken("limits       --seconds %llu --memory %u --processes %u"), seconds, j->asks.memory_mb, j->asks.cpu);
    dsdn_text_member_u64(answer_details(), "run_ms", took.run_ms);
    dsdn_text_member_u64(answer_details(), "processor_ms", took.processor_ms);
    dsdn_text_member_u64(answer_details(), "seconds", seconds);
    dsdn_text_member_u64(answer_details(), "memory_mb", j->asks.memory_mb);
    dsdn_text_member_u64(answer_details(), "processes", j->asks.cpu);
    return DSDN_OK;
}

static int tell_bill(struct dsdn *a, const struct job *j, struct dsdn_error *error)
{
    struct dsdn_error lacks = DSDN_ERROR_INIT;
    struct job_bill bill;
    char one[CLI_TOKENS_LEN], two[CLI_TOKENS_LEN];
    int rc = client_job_bill(j, a, &bill, error);
    if (rc) return rc;
    bill.files += bill.funding.prepaid;
    struct dsdn_text *t = answer_details();
    dsdn_text_member_u64(t, "steps_max", j->asks.steps_max);
    client_describe_bool(t, "heavy", dsdn_work_heavy(&j->asks));
    dsdn_text_member_decimal(t, "run_cost_max", bill.most);
    dsdn_text_member_decimal(t, "run_files_cost", bill.files);
    if (j->image) dsdn_text_member_u64(t, "upload_bytes", bill.bytes);
    if (j->image) say_line(spoken("upload       %s that the network does not have"), SPOKEN_COUNTED(bill.bytes, "byte", "bytes"));
    if (!j->image && dsdn_work_heavy(&j->asks)) say_line("%s", spoken("heavy        DataCenter nodes are preferred"));
    say_line(spoken("run          at most %s tokens, on %s"), cli_tokens_text(bill.most, one), SPOKEN_COUNTED(j->asks.replicas, "node", "nodes"));
    say_line(spoken("in all       at most %s tokens, including %s for storing the program, input and store"),
             cli_tokens_text(bill.most + bill.files, one), cli_tokens_text(bill.files, two));
    if (client_job_taken(j, a, &lacks)) say_line(spoken("not now      %s"), lacks.message);
    if (lacks.code) client_describe_name(t, "cannot_run", lacks.message);
    return DSDN_OK;
}

/* A binary or a tar archive may be meant only for storing, unless an option of `run` says otherwise. */
static bool is_meant_to_run(const struct options *o)
{
    return own.measure || has_image_options(o) || o->work_input || o->store || o->steps || o->seconds || o->processes || o->memory_mb || o->nodes;
}

static bool describes_a_run(const struct options *o, const struct cli_arguments *arguments)
{
    bool has_input = arguments->cnt > 1 || o->wasi.folders.cnt || o->wasi.data || o->wasi.variable_cnt || o->wasi.seed || o->wasi.start_s;
    return is_meant_to_run(o) || has_input || o->reserve_mb || o->image.publisher;
}

static int tell_image_use(struct program *p, const struct job *j, struct dsdn_error *error)
{
    struct dsdn_result *result;
    int rc = image_run_job(&p->source, j, &result, error);
    if (rc) return rc;
    const struct work_result *r = (const struct work_result *)result;
    unsigned long long ms = r->is_exact ? r->steps * DSDN_WORK_INSTRUCTION_CYCLES / 1000000 : r->run_ms;
    if (r->is_exact) say_line(spoken("steps        %llu, measured locally"), (unsigned long long)r->steps);
    say_line(spoken("measured     %llu ms of its --seconds"), ms);
    dsdn_text_member_u64(answer_details(), "run_ms", ms);
    if (r->is_exact) dsdn_text_member_u64(answer_details(), "instructions", r->steps);
    if (result->failure.code) {
        (void)print_bytes((struct dsdn_view){result->log, result->log_len}, stderr, NULL);
        rc = client_fail(error, &result->failure);
    }
    dsdn_free_result(result);
    return rc;
}

static int tell_image_job(struct program *p, const struct job *j, struct dsdn_error *error)
{
    unsigned long long seconds = j->asks.steps_max / 1000000000;
    const char *mode = j->image->exact ? "exact" : "fast";
    say_line(spoken("mode         %s"), mode);
    say_line(spoken("limits       --seconds %llu --memory %u --processes %u"), seconds, j->asks.memory_mb, j->asks.cpu);
    client_describe_name(answer_details(), "mode", mode);
    dsdn_text_member_u64(answer_details(), "seconds", seconds);
    dsdn_text_member_u64(answer_details(), "memory_mb", j->asks.memory_mb);
    int rc = own.measure ? tell_image_use(p, j, error) : DSDN_OK;
    return rc ? rc : tell_bill(p->source.client, j, error);
}

static int tell_image(const struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct dsdn_run_options run = options_for_run(s->options, arguments);
    struct job j = {.local = false};
    struct options sending_nothing = *s->options;
    struct program p;
    sending_nothing.local = true;
    int rc = open_program(&p, &sending_nothing, &run, &s->client->options, s->client, error);
    p.options.is_public = run.is_public;
    if (!rc) rc = image_run_load(&p.run, &p.options, false, &j, error);
    if (!rc) rc = tell_image_job(&p, &j, error);
    client_job_close(&j);
    return program_close(&p, rc);
}

/* A script may be meant only for storing too, and building its image downloads packages and runs their scripts. */
static int tell_script(const struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    if (describes_a_run(s->options, arguments)) return tell_image(s, arguments, error);
    agent_info(s->client, "%s", spoken("that is for storing the script; --exact, --fast or --measure also builds its image and prices a run"));
    return DSDN_OK;
}

/* For a program, also what a run may cost, or why `dsdn run` would refuse it. */
static int tell_run(const struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    const struct dsdn_run_options run = options_for_run(s->options, arguments);
    struct job j;
    bool module;
    if (names_image(run.program)) return tell_script(s, arguments, error);
    int rc = refuse_image_options(error);
    if (rc) return rc;
    if (!is_runnable(run.program, &module))
        return refuse_unused("--input --store --steps --seconds --processes --memory --nodes --dir --data --env --seed --time --reserve",
                             "programs", error);
    rc = client_job_load(&j, &a->options, &run, false, error);
    bool refused = rc == DSDN_E_FORMAT || rc == DSDN_E_MALFORMED || rc == DSDN_E_TOO_LARGE;
    bool file = refused && !module && !is_meant_to_run(s->options);
    bool computes = dsdn_rent_known(follower_state(&a->follower));
    if (file && computes) say_line(spoken("cannot run   %s"), error->message);
    if (file && computes) client_describe_name(answer_details(), "cannot_run", error->message);
    if (!rc && computes && !describes_a_run(s->options, arguments))
        say_line("%s", spoken("That is for `dsdn upload`.  `dsdn run` costs this instead:"));
    if (!rc && computes && j.asks.kind == DSDN_WORK_WASM) rc = tell_steps(&j, error);
    if (!rc && own.measure && j.asks.kind == DSDN_WORK_VM) rc = tell_limits(&j, error);
    if (!rc && computes) rc = tell_bill(a, &j, error);
    client_job_close(&j);
    return file ? DSDN_OK : rc;
}

/* A monthly total would be mistaken for the price of a run, so a run has it only in JSON, or with --egress. */
static void tell_month(struct session *s, bool is_run, const struct quote *q, uint64_t copies)
{
    struct report r = *session_report(s);
    if (!own.egress_gib && is_run) r.out = NULL;
    const struct dsdn_rent_view view = client_rent_view(s->client, s->owner);
    uint64_t rent = q->rented ? dsdn_rent_forecast(&view, q->paid * copies, UINT64_C(30) * 86400) : 0;
    report_monthly_costs(&r, usd_rate_of(r.state, r.now_ms), q->size, rent, own.egress_gib);
}

static int command_estimate(void *options, const struct cli_arguments *typed, struct dsdn_error *error)
{
    const struct cli_arguments named = {{((struct options *)options)->input}, 1}, *arguments = named.items[0] ? &named : typed;
    struct visit v = {.space = NULL};
    struct dsdn_put_options put;
    struct quote q = {0};
    uint8_t readers[32 * CLI_LIST_MAX];
    uint64_t bytes = 0, files = 0;
    bool module;
    if (!named.items[0] == !typed->cnt) return dsdn_fail(error, DSDN_E_USAGE, "name one file, as an argument or with --file; see `dsdn help estimate`");
    if (local_image_is_reference(arguments->items[0])) {
        int rc = session_begin(&v.session, options, AGENT_PLANS, error);
        return session_close(&v.session, rc ? rc : tell_image(&v.session, arguments, error));
    }
    if (own.measure && !is_program(arguments->items[0]))
        return dsdn_fail(error, DSDN_E_USAGE, "--measure needs a program, and %.200s is not one", arguments->items[0]);
    if (arguments->cnt > 1 && !is_program(arguments->items[0]))
        return dsdn_fail(error, DSDN_E_USAGE, "too many arguments: %.200s is not a program", arguments->items[0]);
    int rc = is_folder(arguments->items[0])              ? visit_open_as(&v, options, (struct client_space_options){.plans = true}, error)
             : is_runnable(arguments->items[0], &module) ? session_begin(&v.session, options, AGENT_PLANS, error)
                                                         : session_begin_light(&v.session, options, AGENT_PLANS, error);
    if (!rc) rc = options_for_put(options, arguments->items[0], readers, &put, error);
    if (!rc) rc = v.space ? folder_measure(&v.folders, put.path, &bytes, &files, error) : client_quote_prepare(&put, error);
    if (!rc)
        rc = v.space ? client_space_quote(v.space, bytes, files, &put, &q, error)
                     : client_quote_cut(v.session.client, &put, &q, error);
    if (!rc && !v.space) client_quote_money(v.session.client, &put, NULL, &q);
    const bool is_run = is_program(arguments->items[0]) && describes_a_run(options, arguments);
    if (!rc) tell_month(&v.session, is_run, &q, put.copies);
    if (!rc) rc = tell_upload(&v, &q, &put, is_run && !put.lock_s && dsdn_rent_known(session_state(&v.session)), error);
    return visit_close(&v, rc ? rc : tell_run(&v.session, arguments, error));
}

/* ---- the command line ---- */

static const struct cli_option estimate_options[] = {
    {"measure", 0, CLI_FLAG, NULL, CLI_OWN(own, measure),
     .doc = "run a Linux program here, several times, and propose its limits; run a script or image once\n"
            "The program runs in the local sandbox. The limits are --seconds, --memory and --processes."},
    {"file", 0, CLI_TEXT, "FILE", AT(input), .words = "FILE", .doc = "the same as the argument FILE"},
    {"egress", 0, CLI_NUMBER, "GIB", CLI_OWN(own, egress_gib), 1, 1 << 30,
     .doc = "add the cost of what your programs send in a month"},
    {.name = NULL}};

static const struct cli_scope estimate_scopes[] = {
    {.options = "--reader", .not_with = "--public"},
    {.options = "--copies", .not_with = "--erasure"},
    {.options = NULL}};

const struct cli_command estimate_command = {
    .name = "estimate",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "estimate FILE [--tier TIER] [--copies N | --erasure K+M] [--public]\n"
             "estimate FOLDER [--tier TIER] [--copies N | --erasure K+M] [--public]\n"
             "estimate PROGRAM [--input FILE] [-- ARGUMENT...]",
    .doc = "Shows the size and cost of an upload, and whether the nodes have enough free space, without uploading.  For a program it\n"
           "also shows the maximum cost of `dsdn run`; a WebAssembly module is run locally to measure its steps, memory and I/O.",
    .options = {estimate_options, program_options, image_options, publisher_option, single_file_options, data_folder_option, reserve_option,
                public_option, cipher_option, copies_option, tier_option, days_option, space_option, gas_price_option,
                NETWORK_OPTIONS},
    .scopes = estimate_scopes,
    .own = &own,
    .run = command_estimate,
};
