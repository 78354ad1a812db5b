#include "products/network/node/private.h"

#include "adapters/p2p/discovery.h"
#include "log/key_file.h"
#include "roles/dsdn.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char code_file[] = "adoption.code", operator_file[] = "adoption.operator";

/* ---- the files ---- */

static int remove_file(const struct node_service *p, const char *name, struct dsdn_error *error)
{
    char path[4096];
    int rc = node_path(p->options, name, path, error);
    return rc || unlink(path) == 0 || errno == ENOENT ? rc : dsdn_fail_errno(error, errno, "removing %s", path);
}

static int read_text(const struct node_service *p, const char *name, char out[WORD_TEXT_CAP], struct dsdn_error *error)
{
    char path[4096];
    uint8_t *bytes;
    size_t len;
    int rc = node_path(p->options, name, path, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, path, WORD_TEXT_CAP - 1, &bytes, &len, error);
    if (rc) return rc;
    memcpy(out, bytes, len);
    out[len] = 0;
    free(bytes);
    return DSDN_OK;
}

/* A code that is missing or damaged, or whose use is in doubt, is replaced by one with a new secret. */
static int load_or_make_secret(struct node_service *p, struct dsdn_error *error)
{
    struct adoptee *a = &p->adoption.adoptee;
    struct adoption_code code;
    char text[WORD_TEXT_CAP];
    bool valid = !read_text(p, code_file, text, NULL) && !adoption_code_parse(text, &code, NULL) && dsdn_equal32(code.node, p->key.public_key);
    int rc = read_text(p, operator_file, text, NULL);
    memset(a->operator, 0, 32);
    if (valid && (rc == DSDN_E_NOT_FOUND || (!rc && strlen(text) == 65 && dsdn_hex_decode(text, 32, a->operator)))) {
        memcpy(a->secret, code.secret, sizeof a->secret);
        return DSDN_OK;
    }
    memset(a->operator, 0, 32);
    randombytes_buf(a->secret, sizeof a->secret);
    rc = remove_file(p, code_file, error);
    return rc ? rc : remove_file(p, operator_file, error);
}

static int save_code(const struct node_service *p, const char *code, struct dsdn_error *error)
{
    static const char temporary_file[] = "adoption.code.new";
    char path[4096], temporary[4096], line[WORD_TEXT_CAP + 1], saved[WORD_TEXT_CAP];
    size_t len = (size_t)snprintf(line, sizeof line, "%s\n", code);
    if (!read_text(p, code_file, saved, NULL) && strcmp(saved, line) == 0) return DSDN_OK;
    int rc = node_path(p->options, code_file, path, error);
    if (!rc) rc = node_path(p->options, temporary_file, temporary, error);
    if (!rc) rc = remove_file(p, temporary_file, error);
    if (!rc) rc = dsdn_secret_write(temporary, line, len, error);
    return rc || rename(temporary, path) == 0 ? rc : dsdn_fail_errno(error, errno, "renaming %s", temporary);
}

/* Until the node is registered it has no relay, but an operator behind the same router can reach it at these. */
static void add_private_addresses(struct adoption_code *code, const struct p2p *p2p)
{
    const struct ip_port bound = listener_address(p2p->listener);
    uv_interface_address_t *interfaces;
    char text[IP_TEXT_CAP];
    int cnt;
    if (uv_interface_addresses(&interfaces, &cnt) != 0) return;
    for (int i = 0; i < cnt; i++) {
        struct ip_port a = ip_from_socket((const struct sockaddr *)&interfaces[i].address);
        a.port = bound.port;
        if (ip_scope(&a) == IP_PRIVATE && (ip_scope(&bound) == IP_INVALID || ip_equal(&a, &bound))) adoption_code_add(code, ip_format(&a, text));
    }
    uv_free_interface_addresses(interfaces, cnt);
}

int adoption_offer(struct node_service *p, const char *address, struct dsdn_error *error)
{
    struct adoption *a = &p->adoption;
    struct adoption_code code = {.address_cnt = 0};
    const struct peer_record *record = discovery_record(p->host.p2p->discovery);
    char text[WORD_TEXT_CAP];
    adoption_code_add(&code, address);
    if (!code.address_cnt) return dsdn_fail(error, DSDN_E_USAGE, "others cannot connect to \"%.100s\"", address);
    for (uint32_t i = 0; i < record->address_cnt; i++) adoption_code_add(&code, ip_format(&record->addresses[i], text));
    if (record->address_cnt && ip_scope(&record->addresses[0]) == IP_PUBLIC) add_private_addresses(&code, p->host.p2p);
    int rc = a->adoptee.open ? DSDN_OK : load_or_make_secret(p, error);
    if (rc) return rc;
    memcpy(code.node, p->key.public_key, 32);
    memcpy(code.secret, a->adoptee.secret, sizeof code.secret);
    adoption_code_format(&code, text);
    if ((rc = save_code(p, text, error))) return rc;
    memcpy(a->code, text, strlen(text) + 1);
    a->adoptee.open = true;
    a->withdrawn = false;
    return DSDN_OK;
}

void adoption_withdraw(struct node_service *p)
{
    struct adoption *a = &p->adoption;
    if (a->withdrawn) return;
    a->adoptee.open = false;
    a->withdrawn = !remove_file(p, code_file, NULL) && !remove_file(p, operator_file, NULL);
}

/* ---- an invitation ---- */

/* A service keeps the option, so only the first start refuses one that has expired. */
int adoption_accept(struct node_service *p, struct dsdn_error *error)
{
    struct invitation *i = &p->adoption.invitation;
    struct peering *g = &p->host.peering;
    if (!g->joined) return dsdn_fail(error, DSDN_E_USAGE, "--invitation needs --join TICKET");
    int rc = invitation_parse(p->options->invitation, INVITED_NODE, i, error);
    if (!rc && g->is_first) rc = invitation_check_time(i, clock_time(), error);
    if (rc || g->config.address || config_set(&g->config.address, i->address)) return rc;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

bool adoption_take_request(struct node_service *p, struct dsdn_carry_in *in)
{
    const struct adoption *a = &p->adoption;
    struct dsdn_buffer answer = {NULL, 0, 0};
    struct dsdn_view body;
    if (!a->adoptee.open || clock_time() >= a->invitation.expires_ms) return false;
    unsigned step = invitation_read_request(&a->invitation, in->bytes, &body);
    if (step != INVITATION_HELLO && step != INVITATION_CODE) return false;
    body = step == INVITATION_HELLO ? (struct dsdn_view){p->key.public_key, 32} : (struct dsdn_view){(const uint8_t *)a->code, strlen(a->code)};
    dsdn_carry_release(p->carrier, in);
    if (invitation_write_answer(&a->invitation, step, body, &answer, NULL))
        dsdn_carry_reply(p->carrier, in->slot, 0);
    else
        dsdn_carry_answer(p->carrier, in->slot, (struct dsdn_view){answer.bytes, answer.len});
    dsdn_buffer_free(&answer);
    return true;
}

/* ---- requests ---- */

static int on_terms(void *self, struct adoption_terms *t, struct dsdn_error *error)
{
    struct dsdn_registration r;
    if (!enrol_registration(self, &r)) return dsdn_fail(error, DSDN_E_AGAIN, "it does not know its address yet");
    *t = (struct adoption_terms){.capacity_gb = (uint32_t)r.capacity_gb, .datacenter = r.datacenter};
    if ((size_t)snprintf(t->zone, sizeof t->zone, "%s", r.zone) >= sizeof t->zone ||
        (size_t)snprintf(t->address, sizeof t->address, "%s", r.address) >= sizeof t->address ||
        (size_t)snprintf(t->label, sizeof t->label, "%s", r.label ? r.label : "") >= sizeof t->label)
        return dsdn_fail(error, DSDN_E_USAGE, "a zone is limited to 32 bytes, an address and a label to 64; correct its dsdn.toml");
    return DSDN_OK;
}

/* The node writes the event itself, so a caller cannot get its signature on anything else. */
static int on_sign(void *self, const struct adoption_request *request, struct adoption_body *out, struct dsdn_error *error)
{
    const struct node_service *p = self;
    const struct adoption_terms *t = &request->terms;
    const struct dsdn_registration r = {.node = &p->key,
                                        .zone = t->zone,
                                        .address = t->address,
                                        .label = *t->label ? t->label : NULL,
                                        .capacity_gb = t->capacity_gb,
                                        .datacenter = t->datacenter};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = request->nonce};
    const struct dsdn_state *s = p2p_state(p->host.p2p);
    if (!s) return dsdn_fail(error, DSDN_E_AGAIN, "it is still reading the log");
    memcpy(draft.genesis, p->host.follower.genesis.hash, 32);
    memcpy(draft.author, request->operator, 32);
    int rc = dsdn_registration_write(&r, dsdn_head(s)->version, clock_time(), &draft, error);
    if (!rc && draft.events->len >= sizeof out->bytes) rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the registration is too long");
    if (!rc) {
        out->bytes[0] = draft.events->version;
        out->len = (size_t)(word_put(out->bytes + 1, draft.events->payload, draft.events->len) - out->bytes);
    }
    dsdn_draft_free(&draft);
    return rc;
}

static int on_bind(void *self, const uint8_t operator[32], struct dsdn_error *error)
{
    const struct node_service *p = self;
    char path[4096], line[65];
    dsdn_hex_encode(operator, 32, line);
    line[64] = '\n';
    int rc = node_path(p->options, operator_file, path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, line, sizeof line, error);
    if (!rc) dsdn_line(&p->host.lines, DSDN_INFO, "node", "signed a registration for the operator %.64s", line);
    return rc;
}

int adoption_open(struct node_service *p, struct dsdn_error *error)
{
    p->adoption.adoptee = (struct adoptee){.terms = on_terms, .sign = on_sign, .bind = on_bind, .self = p};
    return p->host.p2p ? swarm_add(p->host.p2p->swarm, &adoptee_protocol, &p->adoption.adoptee, error) : DSDN_OK;
}

void adoption_close(struct node_service *p)
{
    if (p->host.p2p) swarm_remove(p->host.p2p->swarm, &adoptee_protocol);
}
