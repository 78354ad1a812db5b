#include "apps/host/organizer.h"

#include "log/key_file.h"
#include "log/private_dir.h"
#include "services/host/p2p/peering.h"
#include "services/host/tickets.h"
#include "sinks/committee/members.h"

#include <stdlib.h>

enum { WAIT_MS = 200, PAUSE_MS = 1000 };

void say_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self;
    if (level == DSDN_NOTICE_WARNING) say("%s", text);
}

int print_word(const char *label, const char *word, struct dsdn_error *error)
{
    if (printf("%s %s\n", label, word) > 0 && fflush(stdout) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_IO, "cannot write to standard output");
}

int organizer_open(struct organizer *g, const struct options *o, bool is_new, struct dsdn_error *error)
{
    const char *user = getenv("HOME");
    char path[PATH_MAX];
    *g = (struct organizer){.options = o};
    if (!o->home && !user) return dsdn_fail(error, DSDN_E_USAGE, "HOME is not set; give --home");
    (void)snprintf(g->home, sizeof g->home, "%s%s", o->home ? o->home : user, o->home ? "" : "/.dsdn");
    int rc = client_path(g->home, "key", path, error);
    if (!rc && is_new) rc = dsdn_private_dirs_make(g->home, error);
    if (!rc && !is_new && !exists(path))
        rc = dsdn_fail(error, DSDN_E_USAGE, "%.200s has no key; run this command where your wallet is",
                       g->home);
    return rc ? rc : load_or_make_key(path, &g->key, error);
}

int organizer_close(struct organizer *g, int rc)
{
    if (g->client && g->client->depth) rc = agent_end(g->client, rc);
    dsdn_close(g->client);
    dsdn_sign_wipe(&g->key);
    return rc;
}

int organizer_connect(struct organizer *g, const char *ticket, struct dsdn_error *error)
{
    const struct dsdn_options o = {.struct_size = sizeof o,
                                   .home = g->home,
                                   .join = ticket,
                                   .full = true,
                                   .use_environment = true,
                                   .notice = say_notice};
    int rc = dsdn_open(&o, &g->client, error);
    return rc ? rc : agent_begin(g->client, AGENT_READS, error);
}

int organizer_pause(struct organizer *g, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!g->client) clock_sleep(PAUSE_MS);
    for (uint64_t end_ms = clock_ticks() + PAUSE_MS; g->client && !rc && clock_ticks() < end_ms;)
        rc = agent_turn(g->client, WAIT_MS, error);
    return rc;
}

static int change_use(struct organizer *g, enum agent_use use, struct dsdn_error *error)
{
    int rc = agent_end(g->client, DSDN_OK);
    return rc ? rc : agent_begin(g->client, use, error);
}

/* The transaction of an interrupted run has the same nonce, so at most one of the two is applied. */
int organizer_write(struct organizer *g, organizer_step *step, void *self, struct dsdn_error *error)
{
    int rc;
    do {
        rc = change_use(g, AGENT_WRITES, error);
        if (!rc) rc = step(g, self, error);
    } while (rc && g->client->sent.end == TRACKER_OVERTAKEN);
    return rc ? rc : change_use(g, AGENT_READS, error);
}

bool is_registered_at(const struct organizer *g, const uint8_t key[32], const char *address)
{
    char registered[INVITATION_ADDRESS_CAP];
    return follower_address(&g->client->follower, key, registered, sizeof registered) &&
           strcasecmp(registered, address) == 0;
}

/* ---- tickets ---- */

int organizer_ticket(const struct organizer *g, char text[TICKET_TEXT_CAP], struct dsdn_error *error)
{
    const struct follower *f = &g->client->follower;
    const struct dsdn_view name = f->genesis.event.network_id;
    const struct dsdn_state *s = organizer_state(g);
    struct dsdn_members members = {.cnt = 0};
    struct ticket t = {.peer_cnt = 0};
    memcpy(t.genesis, f->genesis.hash, 32);
    (void)snprintf(t.name, sizeof t.name, "%.*s", (int)name.len, (const char *)name.bytes);
    (void)dsdn_members_of(s, dsdn_head(s)->authority_epoch, &members);
    for (uint32_t i = 0; i < members.cnt && t.peer_cnt < TICKET_PEERS; i++) {
        struct ticket_peer *peer = &t.peers[t.peer_cnt];
        memcpy(peer->key, members.list[i].key, 32);
        t.peer_cnt += follower_address(f, peer->key, peer->address, sizeof peer->address) &&
                      ticket_address_valid(peer->address);
    }
    if (!t.peer_cnt && members.cnt && DSDN_SETTING(s, rotation))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no member of the committee has registered its address; `dsdn network status` or a host's /ready says why");
    if (!t.peer_cnt)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this network has no rotating committee; see docs/reference/manual-setup.md");
    return ticket_issue(&(struct ticket_issuer){.follower = f, .p2p = f->options.p2p}, &t, text, error);
}

int organizer_print_ticket(struct organizer *g, struct dsdn_error *error)
{
    struct peering home = {.joined = false};
    char ticket[TICKET_TEXT_CAP];
    int rc = organizer_ticket(g, ticket, error);
    if (!rc)
        rc =
            peering_resolve(&home, &(struct peering_options){.join = ticket}, PEERING_CLIENT, g->home, error);
    home.is_first = peering_has_settings(g->home); /* a home that uses URLs stays as it is */
    if (!rc) rc = peering_save(&home, 0, error);
    peering_free(&home);
    return rc ? rc : print_word("ticket", ticket, error);
}
