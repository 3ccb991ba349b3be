// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/model/app.h"
#include "services/app/core/recipe.h"

/* A recipe is refused with a cause, or all its names are safe as paths in a tar. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct app_recipe recipe;
    struct app_yaml yaml;
    if (!app_yaml_load(&yaml, ppn_slice(data, size)) || !app_recipe_read(&yaml, &recipe)) {
        PPN_ASSERT(yaml.mistake.why.text[0] != '\0' && yaml.mistake.line <= size + 2);
        app_yaml_free(&yaml);
        return 0;
    }
    PPN_ASSERT(ppn_name_valid(recipe.name) && ppn_image_name_valid(recipe.system));
    PPN_ASSERT(recipe.address[0] == '\0' || ppn_app_address_valid(recipe.address));
    for (size_t i = 0; i < recipe.port_count; i++)
        PPN_ASSERT(recipe.ports[i].port != 0 && recipe.ports[i].vm_port != 0);
    for (size_t i = 0; i < recipe.package_count; i++)
        PPN_ASSERT(recipe.packages[i][0] != '-' && strpbrk(recipe.packages[i], " \n*") == NULL);
    for (size_t i = 0; i < recipe.setting_count; i++)
        PPN_ASSERT(strpbrk(recipe.settings[i].name, "/.= \n") == NULL);
    for (const struct app_file *file = recipe.files; file < recipe.files + recipe.file_count;
         file++) {
        PPN_ASSERT(file->path[0] == '/' && strstr(file->path, "/../") == NULL);
        PPN_ASSERT(file->from[0] != '/' && strncmp(file->from, "../", 3) != 0);
        PPN_ASSERT((file->text == NULL) == (file->from[0] != '\0'));
    }
    app_yaml_free(&yaml);
    return 0;
}
