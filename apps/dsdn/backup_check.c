#include "apps/dsdn/backup_check.h"

#include "products/storage/client/backup/notes.h"
#include "client/servers.h"

static int load_standard(void *self, struct dsdn_text *bytes, struct dsdn_error *error)
{
    const struct visit_check *c = self;
    return backup_note_read(c->server.visit->session.client, bucket_key_of(c->subject), bytes, error);
}

/* Another machine of the owner may take the same nonce. */
static int save_standard(void *self, struct dsdn_view bytes, struct dsdn_error *error)
{
    enum { TRIES = 3 };
    const struct visit_check *c = self;
    struct dsdn *a = c->server.visit->session.client;
    for (int tries = 1;; tries++) {
        int rc = agent_lock_home(a, true, error);
        if (!rc) rc = backup_note_write(a, bucket_key_of(c->subject), bytes, error);
        agent_unlock_home(a);
        if (!rc) return client_space_turn(c->server.visit->space, error);
        if (a->sent.end != TRACKER_OVERTAKEN || tries == TRIES) return rc;
    }
}

void visit_check_init(struct visit_check *c, struct visit *v, const struct backup_home *home)
{
    const struct dsdn *a = v->session.client;
    const uint32_t space = v->space->options.number;
    struct enrolled_server server = {.enrolled_ms = 0};
    bool is_delegated = client_server_at(a, &a->key, space, &server);
    (void)snprintf(c->subject, sizeof c->subject, "DSDN-standard-v1 %u %s", space, home->bucket);
    c->store = (struct standard_store){c, load_standard, save_standard};
    c->check = (struct backup_check){.choice = {.f = &v->folders,
                                                .top = &v->place,
                                                .home = home,
                                                .space = space,
                                                .now_ms = agent_now(a),
                                                .is_delegated = is_delegated},
                                     .restic = backup_server_init(&c->server, v),
                                     .store = client_space_is_server(v->space) ? NULL : &c->store,
                                     .enrolled_ms = server.enrolled_ms};
}

void visit_check_tell(const struct visit_check *c)
{
    const struct backup_check *check = &c->check;
    const struct dsdn *a = c->server.visit->session.client;
    answer_list("below_standard");
    for (size_t i = 0; i < check->findings.cnt; i++) {
        struct dsdn_text *t = answer_item("below_standard");
        client_describe_name(t, "reason", check->findings.items[i]);
        client_describe_bool(t, "fails", !check->has_accepted);
        if (check->has_accepted) agent_warn(a, spoken("accepted: %s"), check->findings.items[i]);
    }
    dsdn_text_member_u64(answer_details(), "sampled_packs", check->sampled_packs);
    dsdn_text_member_u64(answer_details(), "restored_files", check->restored_files);
    if (check->sampled_packs)
        agent_info(
            a, spoken("read a sample from one copy of %s; `dsdn bucket verify --read-data` reads every copy"),
            TR_COUNTED(a, check->sampled_packs, "pack", "packs"));
    if (check->restored_files)
        agent_info(a, spoken("restored %s as a sample"),
                   TR_COUNTED(a, check->restored_files, "file", "files"));
    if (check->has_saved) agent_info(a, "%s", spoken("your account now has the standard for later checks"));
}
