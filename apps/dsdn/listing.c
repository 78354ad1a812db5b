/* listing.c: `ls` for buckets and their keys. */
#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/places.h"
#include "apps/dsdn/versions.h"

#include "roles/storage/chunk.h"
#include "products/storage/files/format/format.h"

#include <inttypes.h>
#include <sys/stat.h>

/* ---- keys: SIZE NAME, or with --long: MODE SIZE DATE NAME ---- */

static int print_key(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    const struct visit *v = self;
    const struct options *o = v->session.options;
    char mode[] = "-rwxrwxrwx", size[24] = "-", date[32];
    if (!*file->name) return DSDN_OK;
    client_describe_key(answer_item("entries"), &v->place, file, entry);
    mode[0] = S_ISDIR(file->mode) ? 'd' : S_ISLNK(file->mode) ? 'l' : '-';
    for (unsigned bit = 0; bit < 9; bit++)
        if (!(file->mode & 0400u >> bit)) mode[1 + bit] = file->has_mode ? '-' : '?';
    if (!S_ISDIR(file->mode)) (void)snprintf(size, sizeof size, "%" PRIu64, file->size);
    if (o->long_form)
        printf("%s %12s %-20s ", mode, size, entry ? format_date(file->time.tv_sec, date) : "-");
    else
        printf("%s ", size);
    print_safe(stdout, file->name);
    putchar('\n');
    return ferror(stdout) ? dsdn_fail(error, DSDN_E_IO, "cannot write to standard output") : DSDN_OK;
}

int list_address(const struct options *o, const char *address, struct dsdn_error *error)
{
    struct visit v;
    if (o->all) return dsdn_fail(error, DSDN_E_USAGE, "--all is for files outside buckets; -r lists subfolders too");
    if (o->versions.all || o->versions.deleted) return list_versions(o, address, error);
    int rc = visit_open(&v, o, false, error);
    if (!rc) rc = visit_resolve_to_read(&v, address, 0, error);
    if (!rc) rc = folder_check_exists(&v.place, error);
    return visit_close(&v, rc ? rc : folder_list(&v.folders, &v.place, o->recursive, print_key, &v, error));
}

/* ---- buckets, in the columns of files: ID - ADDRESS, or with --long: ID - DATE public|private ADDRESS ---- */

struct buckets {
    const struct options *options;
    size_t cnt, deleted_cnt;
};

static void print_bucket(void *self, struct bucket *bucket)
{
    struct buckets *b = self;
    const struct bucket_settings *settings = bucket_settings(bucket);
    char hex[65], buffer[32];
    const char *date = format_date((time_t)(settings->created_ms / 1000), buffer);
    uint8_t id[32];
    b->deleted_cnt += settings->deleted;
    if (settings->deleted) return;
    dsdn_object_key(bucket_id(bucket)->owner, bucket_id(bucket)->head, id);
    dsdn_hex_encode(id, 32, hex);
    b->cnt++;
    client_describe_bucket(answer_item("entries"), bucket);
    printf("%s - ", hex);
    if (b->options->long_form) printf("%s %s ", date, settings->enc == DSDN_FILE_PLAIN ? "public" : "private");
    printf(FOLDER_SCHEME "%s\n", settings->name);
}

/* After a recovery, nothing else tells the user that there are more spaces. */
static void point_to_space(void *self, uint32_t number, const uint8_t key[32])
{
    const struct session *s = self;
    if (number == s->options->space || !client_spaces_has_buckets(s->client, key)) return;
    agent_warn(s->client, spoken("this key also has buckets in space %u; `dsdn ls --space %u` shows them"),
               number, number);
}

int list_buckets(struct session *s, size_t *cnt, struct dsdn_error *error)
{
    struct buckets b = {.options = s->options};
    struct client_space *space;
    int rc = client_space_open(
        s->client, &(struct client_space_options){.number = s->options->space, .with_deleted = true}, &space,
        error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, space, error, space_list(space->space, print_bucket, &b, error));
    client_space_close(space);
    if (b.deleted_cnt)
        agent_info(s->client, "%s",
                   spoken("`dsdn bucket list --deleted` shows deleted buckets that can be restored"));
    if (!rc) client_spaces_each(s->client, point_to_space, s);
    *cnt = b.cnt;
    return rc;
}
