#include "apps/dsdn/stored.h"

#include <stdlib.h>
#include <sys/stat.h>

struct collecting {
    struct stored *stored;
    struct bucket_needs *needs;
};

static int add_file(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                    struct dsdn_error *error)
{
    const struct collecting *c = self;
    if (!entry->version.generation) {
        c->stored->unpublished++;
        return DSDN_OK;
    }
    c->stored->files += !S_ISDIR(file->mode);
    c->stored->bytes += file->size;
    return bucket_needs_add(c->needs, entry, error);
}

static int collect(struct stored *s, struct dsdn_error *error)
{
    struct visit *v = &s->visit;
    struct collecting c = {s, bucket_needs_new(v->place.bucket)};
    if (!c.needs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs");
    int rc = folder_list(&v->folders, &v->place, true, add_file, &c, error);
    if (!rc) rc = client_chunks_of_needs(v->space, &v->place.id, c.needs, &s->chunks, error);
    bucket_needs_free(c.needs);
    return rc;
}

static void print_content(const struct stored *s)
{
    struct dsdn_text *t = answer_details();
    say_line(spoken("%llu bytes in %s; with the bucket's index, %s"), (unsigned long long)s->bytes,
             SPOKEN_COUNTED(s->files, "file", "files"), SPOKEN_COUNTED(s->chunks.cnt, "chunk", "chunks"));
    dsdn_text_member_string(t, "type", "address");
    client_describe_name(t, "name", s->visit.place.name);
    dsdn_text_member_u64(t, "files", s->files);
    dsdn_text_member_u64(t, "size", s->bytes);
    dsdn_text_member_u64(t, "unpublished", s->unpublished);
    note_bucket(s->visit.place.bucket);
}

int stored_open(struct stored *s, const struct options *o, const char *address, struct dsdn_error *error)
{
    struct visit *v = &s->visit;
    *s = (struct stored){.files = 0};
    int rc = visit_open(v, o, false, error);
    if (!rc) rc = folder_resolve(&v->folders, address, 0, &v->place, error);
    if (!rc) rc = folder_check_exists(&v->place, error);
    if (!rc) rc = collect(s, error);
    if (!rc) print_content(s);
    folder_release(&v->place);
    client_space_close(v->space);
    return rc;
}

int stored_close(struct stored *s, int rc, struct dsdn_error *error)
{
    if (!rc && s->unpublished)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "only this machine has the newest version of %s; `dsdn bucket flush` stores it",
                       COUNTED(s->unpublished, "file", "files"));
    free(s->chunks.keys);
    return session_close(&s->visit.session, rc);
}

void print_durability(struct durability d)
{
    if (d.may_vanish < 0) return;
    uint64_t odds = d.loss > 1e-15 ? (uint64_t)(1 / d.loss + 0.5) : UINT64_C(1000000000000000);
    say_line(
        spoken(
            "durability   %s may vanish; if a tenth of all do at once, each stored part has a risk of 1 in %llu"),
        SPOKEN_COUNTED((uint64_t)d.may_vanish, "operator", "operators"), (unsigned long long)odds);
    dsdn_text_member_u64(answer_details(), "operators_may_vanish", (uint64_t)d.may_vanish);
    dsdn_text_member_u64(answer_details(), "loss_one_in", odds);
}
