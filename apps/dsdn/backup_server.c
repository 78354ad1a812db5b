#include "apps/dsdn/backup_server.h"

#include <sys/stat.h>
#include <unistd.h>

static int on_open(void *self, struct bucket *bucket, bool writes, struct word_list *variables,
                   struct dsdn_error *error)
{
    struct backup_server *s = self;
    int rc = s3_loopback_open(&s->s3, s->visit->folders.space, bucket, writes, error);
    if (rc) return rc;
    word_list_add(variables, "AWS_ACCESS_KEY_ID=%s", s->s3.key.id);
    word_list_add(variables, "AWS_SECRET_ACCESS_KEY=%s", s->s3.key.secret);
    word_list_add(variables, "AWS_DEFAULT_REGION=us-east-1");
    word_list_add(variables, "AWS_ENDPOINT_URL=http://127.0.0.1:%u", s->s3.port);
    word_list_add(variables, "RESTIC_REPOSITORY=s3:http://127.0.0.1:%u/%s", s->s3.port,
                  bucket_settings(bucket)->name);
    return DSDN_OK;
}

static int on_turn(void *self, uint64_t *received, struct dsdn_error *error)
{
    struct backup_server *s = self;
    const struct folder_host *host = &s->visit->folders.host;
    s3_loopback_turn(&s->s3);
    const struct s3_api_stats stats = s3_api_stats(s->s3.api);
    *received = stats.received_bytes;
    if (stats.active) host->progress(host->self, stats.received_bytes + stats.sent_bytes, 0);
    return host->turn(host->self, error);
}

static void on_close(void *self)
{
    s3_loopback_close(&((struct backup_server *)self)->s3);
}

static void on_postpone(void *self, bool (*postpones)(void *postponer, const char *key), void *postponer)
{
    struct s3_loopback *server = &((struct backup_server *)self)->s3;
    server->postpones = postpones;
    server->postponer = postponer;
}

const struct restic_host *backup_server_init(struct backup_server *server, struct visit *v)
{
    *server = (struct backup_server){
        .host = {&v->session.client->options, server, on_open, on_turn, on_close, on_postpone}, .visit = v};
    return &server->host;
}

/* No value needs quotes. */
static int print_variables(const struct word_list *variables, struct dsdn_error *error)
{
    if (variables->failed) return backup_no_memory(error);
    for (size_t i = 0; i < variables->cnt; i++) {
        struct dsdn_text *t = answer_item("variables");
        char *value = variables->items[i];
        printf("export %s\n", value);
        dsdn_text_member_string(t, "name", strsep(&value, "="));
        dsdn_text_member_string(t, "value", value);
    }
    (void)fflush(stdout);
    answer_send();
    return DSDN_OK;
}

/* A shell makes the file of `>settings` readable for all. */
static void make_output_private(void)
{
    struct stat st;
    if (fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode))
        (void)fchmod(STDOUT_FILENO, st.st_mode & S_IRWXU); /* it may be another user's */
}

int backup_serve(struct visit *v, const struct folder_place *state, struct dsdn_error *error)
{
    struct backup_server server = {.visit = v};
    struct backup_record record = {0};
    struct word_list variables = {0};
    uint64_t received;
    int rc = backup_record_read(&v->folders, state->bucket, &record, error);
    bool has_password = record.restic;
    backup_record_free(&record);
    if (!rc || rc == DSDN_E_MALFORMED) rc = on_open(&server, state->bucket, false, &variables, error);
    if (rc) return rc;
    if (has_password) restic_add_password(v->folders.key, state->name, &variables);
    make_output_private();
    rc = print_variables(&variables, error);
    if (!rc)
        agent_info(v->session.client, "%s",
                   spoken("serving it read-only until you stop this command; restic needs --no-lock"));
    while (!rc) rc = on_turn(&server, &received, error);
    on_close(&server);
    word_list_free(&variables);
    return rc == DSDN_E_INTERRUPTED ? DSDN_OK : rc;
}
