#include "apps/host/listing.h"

#include "client/heights.h"
#include "log/private_dir.h"
#include "sinks/publish/signing_request.h"
#include "views/words/operators.h"

#include <stdlib.h>

#define REQUESTS "requests" /* in the home */

static int choose_signers(const struct organizer *g, struct signers *signers, struct dsdn_error *error)
{
    return decision_choose_signers(organizer_state(g), g->options->approvers, g->options->approver_cnt,
                                   signers, error);
}

int listing_check_options(const struct organizer *g, struct dsdn_error *error)
{
    const struct options *o = g->options;
    struct signers signers;
    if (!DSDN_SETTING(organizer_state(g), gate_pilot) && (o->approver_cnt || o->request))
        say("this network admits every operator, so no request for the founders is written");
    return o->approver_cnt ? choose_signers(g, &signers, error) : DSDN_OK;
}

static int choose_path(const struct organizer *g, const uint8_t key[32], char path[PATH_MAX],
                       struct dsdn_error *error)
{
    char dir[PATH_MAX], hex[17], name[32];
    if (g->options->request) {
        (void)snprintf(path, PATH_MAX, "%s", g->options->request);
        return DSDN_OK;
    }
    dsdn_hex_encode(key, 8, hex);
    (void)snprintf(name, sizeof name, "admit-%s.json", hex);
    int rc = client_path(g->home, REQUESTS, dir, error);
    if (!rc) rc = dsdn_private_dir_make(dir, error);
    return rc ? rc : client_path(dir, name, path, error);
}

static int make_draft(const struct listing *l, const struct organizer *g, const struct signers *signers,
                      struct dsdn_draft *draft, struct dsdn_error *error)
{
    uint8_t payloads[HOSTS_CAP][DECISION_PAYLOAD_MAX];
    struct dsdn_proposed events[HOSTS_CAP];
    char name[DSDN_OPERATOR_NAME];
    for (uint32_t i = 0; i < l->cnt; i++) {
        dsdn_operator_parameter(l->keys[i], name);
        int rc = decision_parameter(organizer_state(g), name, 1, 0, payloads[i], &events[i], error);
        if (rc) return rc;
    }
    return decision_draft(g->client, events, l->cnt, signers, draft, error);
}

/* The last height of the request in a file; 0 unless it asks for the same as this draft. */
static uint64_t expiry_of(const char *path, const struct dsdn_draft *draft)
{
    struct signing_request r;
    uint8_t *text;
    size_t len;
    if (dsdn_io_read_file(&dsdn_io_system, path, DSDN_DRAFT_TEXT_MAX, &text, &len, NULL)) return 0;
    bool is_same = !signing_request_read(&r, (struct dsdn_view){text, len}, NULL) &&
                   signing_request_same_changes(&r.draft, draft);
    uint64_t height = is_same ? signing_request_height(&r) : 0;
    signing_request_free(&r);
    free(text);
    return height;
}

static void tell_signers(const struct signers *signers, const char *path)
{
    char hex[65];
    say("this network admits only listed operators, so the wallet pays nothing until the founders have listed the host");
    say("each of these founders runs `dsdn approve %s --key KEY_FILE`, in this order; --approver names others:",
        path);
    for (uint32_t i = 0; i <= signers->cnt; i++) {
        dsdn_hex_encode(i < signers->cnt ? signers->others[i] : signers->author, 32, hex);
        say("    %s", hex);
    }
    say("then anybody runs `dsdn send %s`, and this command goes on", path);
}

static int write_request(struct listing *l, const struct organizer *g, struct dsdn_error *error)
{
    struct signers signers;
    struct dsdn_draft draft = {.events = NULL};
    char path[PATH_MAX];
    int rc = choose_signers(g, &signers, error);
    if (!rc) rc = choose_path(g, l->keys[0], path, error);
    if (!rc) rc = make_draft(l, g, &signers, &draft, error);
    if (!rc && expiry_of(path, &draft) < client_height_soon(g->client, false))
        rc = decision_write_request(g->client, &draft, path, error);
    if (!rc) {
        memcpy(l->author, draft.author, 32);
        l->nonce = draft.nonce;
        l->expires_at = expiry_of(path, &draft);
        if (!l->expires_at)
            rc = dsdn_fail(error, DSDN_E_IO, "cannot read the request back from %.200s", path);
    }
    dsdn_draft_free(&draft);
    if (!rc) tell_signers(&signers, path);
    return rc ? rc : print_word("request", path, error);
}

/* The log has not listed the keys, although the author's nonce is used or the last height has passed. */
static bool is_void(const struct listing *l, const struct organizer *g)
{
    return l->expires_at && (agent_next(g->client, l->author) != l->nonce ||
                             dsdn_height_latest(organizer_state(g)) >= l->expires_at);
}

static void ask_for_proposals(const struct listing *l, const struct dsdn_state *s)
{
    char remedy[OPERATOR_REMEDY_LEN];
    for (uint32_t i = 0; i < l->cnt; i++)
        say("the wallet pays nothing until the host is listed as an operator; %s",
            operator_remedy(s, l->keys[i], remedy));
}

int listing_advance(struct listing *l, const struct organizer *g, uint8_t keys[][32], uint32_t cnt,
                    struct dsdn_error *error)
{
    const struct dsdn_state *s = organizer_state(g);
    uint8_t undecided[HOSTS_CAP][32];
    uint32_t undecided_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t height = operator_changes_at(s, keys[i]);
        if (!height) memcpy(undecided[undecided_cnt++], keys[i], 32);
        if (height <= l->told_height) continue;
        say("the host is admitted from height %llu on; the log is at %llu", (unsigned long long)height,
            (unsigned long long)dsdn_height_latest(s));
        l->told_height = height;
    }
    const size_t len = (size_t)undecided_cnt * 32;
    const bool is_asked = l->cnt == undecided_cnt && memcmp(l->keys, undecided, len) == 0;
    if (!undecided_cnt || (is_asked && !is_void(l, g))) return DSDN_OK;
    if (is_asked)
        say("the request has expired, or its last signer has sent another transaction; it must be signed again");
    memcpy(l->keys, undecided, len);
    l->cnt = undecided_cnt;
    l->expires_at = 0;
    if (dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP) return write_request(l, g, error);
    ask_for_proposals(l, s);
    return DSDN_OK;
}
