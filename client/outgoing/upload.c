#include "client/outgoing/upload.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int outgoing_upload_begin(struct outgoing *o, const struct dsdn_options *client, bool allows_secrets,
                          struct dsdn_error *error)
{
    *o = (struct outgoing){.audience = OUTGOING_PUBLIC,
                           .is_upload = true,
                           .force = allows_secrets,
                           .around = surroundings_for(client)};
    return surroundings_learn_here(&o->around, error);
}

int outgoing_upload_learn(struct outgoing *o, const char *path, struct dsdn_error *error)
{
    char prefix[PATH_MAX];
    struct stat st;
    if (!path || stat(path, &st) != 0) return DSDN_OK; /* the upload reports that */
    if (!S_ISDIR(st.st_mode)) return surroundings_learn_beside(&o->around, path, error);
    (void)snprintf(prefix, sizeof prefix, "%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/");
    return surroundings_learn(&o->around, path, prefix, true, error);
}

/* A list that has the home page has the whole folder, as it does a build's output. */
void outgoing_upload_enter(struct outgoing *o, const char *folder)
{
    o->has_folder = true;
    surroundings_enter_git(&o->around, folder);
    if (surroundings_listed(&o->around, IGNORE_GIT, "index.html"))
        surroundings_drop_list(&o->around, IGNORE_GIT);
}

/* A folder is named once, however many files it has. */
static bool report_private_folder(struct outgoing *o, const char *path)
{
    const size_t len = path ? secrets_private_folder(path) : 0;
    if (!len) return false;
    if (strlen(o->private_folder) == len && strncmp(o->private_folder, path, len) == 0) return true;
    (void)snprintf(o->private_folder, sizeof o->private_folder, "%.*s", (int)len, path);
    outgoing_report_public(o, o->private_folder,
                           ": such a folder holds keys, passwords or a project's history");
    return true;
}

void outgoing_upload_name(struct outgoing *o, const char *name)
{
    char folder[PATH_MAX];
    (void)snprintf(folder, sizeof folder, "%s/", name);
    if (!report_private_folder(o, folder) && secrets_is_dotenv(basename(name)))
        outgoing_report_public(o, name, OUTGOING_CREDENTIALS);
}

int outgoing_upload_file(struct outgoing *o, const struct outgoing_upload *u, struct dsdn_error *error)
{
    char real[PATH_MAX];
    const struct outgoing_file f = {.name = u->path ? u->path : u->name,
                                    .other_name = u->path ? realpath(u->path, real) : NULL,
                                    .stored_name = u->path ? u->name : NULL,
                                    .content = u->content,
                                    .is_named = true};
    const size_t finding_cnt = o->finding_cnt;
    if (!f.content.size || report_private_folder(o, f.name) || report_private_folder(o, f.other_name) ||
        report_private_folder(o, f.stored_name))
        return DSDN_OK;
    int rc = outgoing_file(o, &f, error);
    if (rc || o->finding_cnt != finding_cnt) return rc;
    if (u->below && secrets_is_working_file(u->below) &&
        surroundings_listed(&o->around, IGNORE_GIT, u->below))
        outgoing_report_public(o, f.name, OUTGOING_IGNORED);
    bool is_dotenv = false;
    if (!u->path && !secrets_is_template(basename(f.name)))
        rc = secrets_reads_as_dotenv(&f.content, &is_dotenv, error);
    if (is_dotenv) outgoing_report_public(o, f.name, OUTGOING_CREDENTIALS);
    return rc;
}

int outgoing_upload_one(const struct dsdn_options *client, bool allows_secrets,
                        const struct outgoing_upload *file, struct dsdn_error *error)
{
    struct outgoing o;
    int rc = outgoing_upload_begin(&o, client, allows_secrets, error);
    if (!rc) rc = outgoing_upload_learn(&o, file->path, error);
    return outgoing_end(&o, rc ? rc : outgoing_upload_file(&o, file, error), error);
}
