#include "apps/dsdn/ledger_approve.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/ledger_sending.h"
#include "log/typed.h"
#include "net/clock.h"
#include "statemachine/rules.h"
#include "views/reports/consent.h"
#include "views/client/wallet.h"

#include <stdlib.h>

#define TELL(label, ...) report_field(&(struct report){.out = stdout}, label, __VA_ARGS__)

enum { LOOK_MS = 10000 };

struct approve_settings approve_settings;
static struct approve_settings *const own = &approve_settings;

/* What the ledger says. */
struct standing {
    bool is_known;
    uint16_t rules;
    struct dsdn_approvers approvers; /* cnt 0: it has none */
    struct dsdn_consent consent;     /* to the command's proposal */
    uint16_t other_rules;            /* which this key has approved instead; 0: none */
};

struct approving {
    struct ledger_author author; /* first, since its functions get only that */
    const struct options *options;
    const struct dsdn_catalogue *module; /* NULL: it is about the approvers, or a withdrawal */
    struct dsdn_approvers next;
    struct dsdn_proposal proposal;
    struct standing after;
    bool has_looked, has_only_shown, was_in_force;
};

static const char *hex_of(const uint8_t bytes[32], char out[65])
{
    dsdn_hex_encode(bytes, 32, out);
    return out;
}

/* ---- asking the ledger ---- */

static uint64_t number_in(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static bool is_text(const json_t *value, const char *text)
{
    return json_string_value(value) && strcmp(json_string_value(value), text) == 0;
}

static bool lists(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (is_text(json_array_get(array, i), text)) return true;
    return false;
}

static void read_proposal(const struct approving *a, const json_t *p, const uint8_t key[32],
                          struct standing *out)
{
    char hex[65];
    const json_t *backers = json_object_get(p, "approved_by");
    const uint16_t rules = (uint16_t)number_in(p, "rules");
    if (rules != a->proposal.rules || !is_text(json_object_get(p, "hash"), hex_of(a->proposal.hash, hex))) {
        if (rules && lists(backers, hex_of(key, hex))) out->other_rules = rules;
        return;
    }
    for (enum dsdn_consent_stage stage = DSDN_CONSENT_GIVEN; stage <= DSDN_CONSENT_IN_NOTICE; stage++)
        if (is_text(json_object_get(p, "state"), consent_stage_name(stage))) out->consent.stage = stage;
    out->consent.approval_cnt = (uint32_t)json_array_size(backers);
    out->consent.waiver_cnt = (uint32_t)number_in(p, "waivers");
    out->consent.notice_end_ms = number_in(p, "notice_end_ms");
}

static void read_approvers(const struct approving *a, const json_t *json, const uint8_t key[32],
                           struct standing *out)
{
    struct approver_options present = {.named = {.threshold = (uint32_t)number_in(json, "threshold"),
                                                 .notice_s = (uint32_t)number_in(json, "notice_s")}};
    const json_t *keys = json_object_get(json, "keys"), *proposals = json_object_get(json, "proposals");
    out->is_known = true;
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *text = json_string_value(json_array_get(keys, i));
        out->is_known &= text && approver_options_add(&present, text);
    }
    out->approvers = present.named;
    out->consent = (struct dsdn_consent){.stage = DSDN_CONSENT_LACKS_APPROVALS,
                                         .threshold = present.named.threshold,
                                         .approver_cnt = present.named.cnt};
    for (size_t i = 0; i < json_array_size(proposals); i++)
        read_proposal(a, json_array_get(proposals, i), key, out);
}

static void look_at_state(const struct approving *a, const struct sending *s, struct standing *out)
{
    struct dsdn_json_document document;
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 0);
    dsdn_text_open(&t, '[');
    consent_write_approvers(&t, s->state);
    dsdn_text_close(&t, ']');
    if (!dsdn_text_status(&t, nullptr) && !dsdn_json_load(&document, t.bytes, t.len, nullptr)) {
        read_approvers(a, json_array_get(document.root, 0), s->key.public_key, out);
        dsdn_json_unload(&document);
    }
    dsdn_text_free(&t);
    struct dsdn_rules_record newest = {0};
    while (dsdn_rules_next(s->state, &newest)) continue;
    out->rules = newest.number;
}

/* A sequencer that has just got its consent is busy for a few blocks, so the wait has a limit of its own-> */
static struct standing look(const struct approving *a, struct sending *s)
{
    struct standing out = {};
    struct ledger_servers *servers = &s->servers;
    if (s->state) look_at_state(a, s, &out);
    if (s->state || !servers->chosen) return out;
    const uint64_t end_ms = servers->end_ms, silent_end_ms = servers->silent_end_ms;
    uint64_t protocol;
    servers->end_ms = servers->silent_end_ms = clock_ticks() + LOOK_MS;
    if (!ledger_ask(servers, "/ledger", "", nullptr) && servers->response.status == HTTP_OK &&
        dsdn_typed_protocol(ledger_answer_text(servers, "protocol"), &protocol)) {
        read_approvers(a, json_object_get(servers->response.json.root, "approvers"), s->key.public_key, &out);
        out.rules = DSDN_RULES_NUMBER(protocol);
    }
    servers->end_ms = end_ms;
    servers->silent_end_ms = silent_end_ms;
    return out;
}

static bool is_in_force(const struct approving *a, const struct standing *now)
{
    uint8_t present[32];
    if (a->module) return now->rules >= a->proposal.rules;
    dsdn_approvers_hash(&now->approvers, present);
    return dsdn_equal32(present, a->proposal.hash);
}

/* ---- before signing ---- */

static const char *ledger_name(const struct sending *s)
{
    return s->state ? s->draft.catalogue->name : ledger_answer_text(&s->servers, "catalogue");
}

/* A server's keys are in its last answer. */
static bool read_operator_key(const struct sending *s, const char *name, uint8_t key[32])
{
    const char *hex = ledger_answer_text(&s->servers, name);
    return !dsdn_typed_hex(name, hex, strlen(hex), key, 32, nullptr);
}

static int check_next(const struct approving *a, const struct sending *s, struct dsdn_error *error)
{
    uint8_t sequencer[32], standby[32];
    if (s->state)
        return dsdn_approvers_check(&a->next, dsdn_head(s->state)->authority,
                                    dsdn_head(s->state)->next_authority, error);
    return dsdn_approvers_check(&a->next, read_operator_key(s, "sequencer", sequencer) ? sequencer : nullptr,
                                read_operator_key(s, "standby", standby) ? standby : nullptr, error);
}

static int check(const struct approving *a, const struct sending *s, const struct standing *now,
                 struct dsdn_error *error)
{
    char hex[65];
    if (!now->is_known)
        return dsdn_fail(error, DSDN_E_IO, "nothing was sent: the ledger's approvers could not be read");
    if (!now->approvers.cnt)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this ledger has no approvers; its sequencer can name some with --adopt-approvers");
    if (dsdn_approvers_position(&now->approvers, s->key.public_key) < 0)
        return dsdn_fail(error, DSDN_E_AUTHORITY,
                         "the key %s is not one of the ledger's approvers; check --key",
                         hex_of(s->key.public_key, hex));
    if (!a->module && !own->next.has_notice && now->approvers.notice_s != APPROVERS_NOTICE_S)
        return dsdn_fail(error, DSDN_E_USAGE, "give the new approvers' --notice; the present one is %us",
                         now->approvers.notice_s);
    if (!a->module) return check_next(a, s, error);
    if (now->rules && strcmp(a->module->name, ledger_name(s)) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the module has the rules of %s, and this ledger runs %.64s",
                         a->module->name, ledger_name(s));
    if (a->proposal.rules > now->rules) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the module has rules %u, and the ledger has rules %u already; new ones need a higher number",
        a->proposal.rules, now->rules);
}

static void show(const struct approving *a, const struct sending *s, const struct standing *now)
{
    char hex[65], terms[CONSENT_TEXT_LEN];
    TELL("genesis", "%s", hex_of(s->draft.genesis, hex));
    if (own->withdraws) {
        TELL("withdraws", "every approval by %s that has not taken effect", hex_of(s->key.public_key, hex));
        return;
    }
    if (a->module) {
        TELL("approves", "rules %u of %s", a->proposal.rules, a->module->name);
        TELL(a->module->rules->module.len ? "SHA-256" : "identity", "%s", hex_of(a->proposal.hash, hex));
        if (now->other_rules) TELL("instead of", "another module, with rules %u", now->other_rules);
    } else {
        TELL("approves", "new approvers, after whom a change needs %s", consent_terms_text(&a->next, terms));
        for (uint32_t i = 0; i < a->next.cnt; i++) TELL("", "%s", hex_of(a->next.keys[i], hex));
        TELL("hash", "%s", hex_of(a->proposal.hash, hex));
    }
    TELL("needs", "%s%s", consent_terms_text(&now->approvers, terms),
         own->waives_notice ? "; you waive the notice" : "");
    (void)fflush(stdout);
}

static int add_event(const struct approving *a, struct dsdn_draft *d, struct dsdn_error *error)
{
    struct dsdn_approver_event e;
    if (own->withdraws)
        dsdn_encode_withdrawal(clock_time(), &e);
    else if (a->module)
        dsdn_encode_rules_approval(&a->proposal, own->waives_notice, clock_time(), &e);
    else
        dsdn_encode_replacement(&a->next, own->waives_notice, clock_time(), &e);
    d->events = calloc(1, sizeof *d->events);
    uint8_t *payload = d->events ? malloc(e.len) : nullptr;
    if (!payload) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    d->events[d->event_cnt++] = (struct dsdn_draft_event){
        (uint32_t)dsdn_event_find(d->catalogue->events, e.type), 1, memcpy(payload, e.payload, e.len), e.len};
    return DSDN_OK;
}

static int on_write(struct ledger_author *self, struct sending *s, struct dsdn_error *error)
{
    struct approving *a = (struct approving *)self;
    const struct standing now = own->withdraws ? (struct standing){} : look(a, s);
    if (own->next.named.cnt) {
        a->next = approver_options_named(&own->next, APPROVERS_NOTICE_S);
        dsdn_approvers_hash(&a->next, a->proposal.hash);
    }
    a->was_in_force = a->next.cnt && now.is_known && is_in_force(a, &now);
    if (a->was_in_force) {
        a->after = now;
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was sent");
    }
    int rc = own->withdraws ? DSDN_OK : check(a, s, &now, error);
    if (rc) return rc;
    show(a, s, &now);
    a->has_only_shown = a->options->dry_run;
    if (a->has_only_shown) return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was sent");
    if (!own->withdraws && !a->options->yes && cli_can_ask()) rc = cli_ask("Approve this? [y/N] ", error);
    return rc ? rc : add_event(a, &s->draft, error);
}

/* ---- afterwards ---- */

static void on_applied(struct ledger_author *self, struct sending *s)
{
    struct approving *a = (struct approving *)self;
    if (!a->has_looked) a->after = look(a, s);
    a->has_looked = true;
}

static const char *next_step(const struct approving *a)
{
    if (a->module && a->after.consent.stage == DSDN_CONSENT_GIVEN)
        return "the rules take effect as soon as the sequencer runs with this module and --upgrade";
    if (a->module && a->after.consent.stage == DSDN_CONSENT_IN_NOTICE)
        return "the rules take effect then, if the sequencer runs with this module and --upgrade";
    if (a->module) return "more approvers run the same command; the notice begins when there are enough";
    return a->after.consent.stage == DSDN_CONSENT_LACKS_APPROVALS
               ? "the other approvers run the same command, and one of you repeats it after the notice"
               : "one of the approvers repeats this command after the notice, which appoints the new ones";
}

static void tell_standing(const struct approving *a)
{
    const struct dsdn_consent *c = &a->after.consent;
    char text[CONSENT_TEXT_LEN];
    if (!a->after.is_known) {
        TELL("state", "not known; see `approvers` in the ledger's /ledger");
    } else if (own->withdraws) {
        TELL("state", "withdrawn; the ledger has rules %u", a->after.rules);
    } else if (is_in_force(a, &a->after)) {
        dsdn_text_member_string(answer_details(), "state", "IN_FORCE");
        if (a->module)
            TELL("state", "the ledger has rules %u now", a->after.rules);
        else
            TELL("state", "these are the ledger's approvers now");
    } else {
        dsdn_text_member_string(answer_details(), "state", consent_stage_name(c->stage));
        if (c->stage == DSDN_CONSENT_IN_NOTICE)
            dsdn_text_member_u64(answer_details(), "notice_end_ms", c->notice_end_ms);
        TELL("state", "%s", consent_text(c, text));
        TELL("next", "%s", next_step(a));
    }
}

/* The advice of `send` is about references, and about events that the user has written. */
static int explain(int rc, struct dsdn_error *error)
{
    if (rc == DSDN_E_AUTHORITY && strstr(error->message, "rejected: CONFLICT"))
        return dsdn_fail(
            error, rc,
            "the approval was rejected: this key has signed a later approval or withdrawal, or the ledger "
            "has changed meanwhile. Check this machine's clock, and try again");
    if (rc != DSDN_E_INCOMPLETE || own->direct) return rc;
    return dsdn_fail(
        error, rc,
        "it is not in the log yet, and may get there later. Repeating this command is safe. If the "
        "sequencer refuses or ignores it, add --direct");
}

/* ---- the command ---- */

static bool ends_with(const char *path, const char *end)
{
    return strlen(path) >= strlen(end) && strcasecmp(path + strlen(path) - strlen(end), end) == 0;
}

/* The name decides, and not the content, so that nobody can pass a module off as a request. */
bool ledger_approve_is_meant(const char *path)
{
    return !path || ends_with(path, ".wasm") || ends_with(path, ".so");
}

int ledger_approve_refuse_options(struct dsdn_error *error)
{
    const char *unused = cli_first_typed(
        "--approver --withdraw --waive-notice --direct --genesis --coordinator --timeout --api-token-file --ca-file");
    return unused
               ? dsdn_fail(
                     error, DSDN_E_USAGE,
                     "--%s is for a ledger's approvers, and not for a draft or request; the name of a module "
                     "ends with .wasm",
                     unused)
               : DSDN_OK;
}

static int open_module(const char *path, const struct dsdn_catalogue **module, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    if (ends_with(path, ".so"))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a native module runs on this machine when it is read; if you trust it, pass it with --catalogue");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_RULES_MODULE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = dsdn_rules_open((struct dsdn_view){bytes, len}, module, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

static int choose_subject(struct approving *a, const char *path, struct dsdn_error *error)
{
    const int subjects = (path != nullptr) + own->withdraws + (own->next.named.cnt != 0);
    const char *unused = cli_first_typed("--protocol --unsafe --output");
    if (unused) return dsdn_fail(error, DSDN_E_USAGE, "--%s is only for a draft or a request", unused);
    if (subjects > 1)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "give only one of a module, --approver and --withdraw, which withdraws all your approvals");
    if (subjects && !path) return DSDN_OK;
    a->module = catalogue_loaded(0);
    const int rc = path ? open_module(path, &a->module, error) : DSDN_OK;
    if (rc) return rc;
    if (!a->module || !a->module->rules)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give a request, a draft, a ledger's module, --approver or --withdraw");
    a->proposal.rules = DSDN_RULES_NUMBER(a->module->version);
    memcpy(a->proposal.hash, a->module->rules->identity, 32);
    return DSDN_OK;
}

int ledger_approve(const struct options *o, const char *path, struct dsdn_error *error)
{
    struct approving a = {.author = {on_write, on_applied}, .options = o};
    const struct ledger_request request = {.direct = own->direct,
                                           .accepts_publication = own->accepts_publication,
                                           .reading_key = own->reading_key,
                                           .author = &a.author};
    bool is_ledger;
    int rc = choose_subject(&a, path, error);
    if (rc) return rc;
    rc = ledger_send(o, request, &is_ledger, error);
    if (a.module) dsdn_text_member_u64(answer_details(), "rules", a.proposal.rules);
    if (!dsdn_zero32(a.proposal.hash)) dsdn_text_member_hex(answer_details(), "hash", a.proposal.hash, 32);
    if (rc && !a.has_only_shown && !a.was_in_force) return explain(rc, error);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    if (a.has_only_shown) return DSDN_OK;
    tell_standing(&a);
    if (!a.next.cnt || a.after.consent.stage != DSDN_CONSENT_GIVEN) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the new approvers are not appointed yet, because the log has only now seen the end of the "
        "notice; repeat this command");
}

static bool read_approver(void *, const char *text)
{
    return approver_options_add(&own->next, text);
}

static bool read_notice(void *, const char *text)
{
    return approver_options_set_notice(&own->next, text);
}

#define OWN(field) CLI_OWN(approve_settings, field)

const struct cli_option ledger_approve_options[] = {
    {"waive-notice", 0, CLI_FLAG, nullptr, OWN(waives_notice),
     .doc = "let it take effect without the ledger's notice, if every approver does the same"},
    {"withdraw", 0, CLI_FLAG, nullptr, OWN(withdraws),
     .doc = "withdraw all your approvals on a ledger that have not taken effect"},
    {"approver", 0, CLI_READS, "PUBLIC_KEY[,...]", .read = read_approver,
     .doc = "approve these keys as the ledger's next approvers; repeatable, and name those who stay too"},
    {"approvals", 0, CLI_SMALL, "N", OWN(next.named.threshold), 1, DSDN_APPROVERS_MAX,
     .doc = "how many of the next approvers must approve (a majority)"},
    {"notice", 0, CLI_READ, "DURATION", .read = read_notice, .doc = "the next approvers' notice, or 0 (7d)"},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), .variable = "DSDN_COORDINATOR_URL",
     .doc = "the ledger's servers, separated by commas"},
    {"genesis", 0, CLI_TEXT, "FILE", AT(genesis), .words = "FILE",
     .doc = "a ledger's genesis: sign for no other ledger; with --direct, no server is needed"},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(timeout_s), 1, 31536000,
     .doc = "fail after this long without progress (600)"},
    CLI_CA_FILE(0),
    {"direct", 0, CLI_FLAG, nullptr, OWN(direct),
     .doc = "post it to Celestia through --da, so that the sequencer cannot leave it out"},
    {"da", 0, CLI_TEXT, "URL", AT(da), .variable = "DSDN_DA", .doc = "the Celestia node for --direct"},
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), .variable = "DSDN_TOKEN_FILE", .words = "FILE",
     .doc = "the Celestia node's auth token (default: DA_AUTH_TOKEN)"},
    {"full", 0, CLI_FLAG, nullptr, AT(full), .variable = "DSDN_FULL",
     .doc = "with --direct and --genesis: believe no server, and read the log from Celestia"},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), .variable = "DSDN_TRUSTED_HEADER",
     .doc = "a trusted Celestia header from the last seven days"},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted_state),
     .doc = "a checkpoint to start from, and the root that it must have"},
    {"accept-publication", 0, CLI_FLAG, nullptr, OWN(accepts_publication),
     .doc = "with --direct on a private ledger: accept that everybody can read the approval and its author"},
    {"reading-key", 0, CLI_TEXT, "FILE", OWN(reading_key), .words = "FILE",
     .doc = "with --direct: a private ledger's reading key, to read the log from Celestia"},
    {.name = nullptr}};

const struct cli_scope ledger_approve_scopes[] = {
    {.options = "--approvals --notice", .only_with = "--approver"},
    {.options = "--waive-notice", .not_with = "--withdraw"},
    {.options =
         "--da --token-file --full --trusted-header --trusted-state --accept-publication --reading-key",
     .only_with = "--direct"},
    {.options = "--allow-plain-http", .only_with = "--api-token-file"},
    {.options = nullptr}};
