ppn_test(unit_app_recipe SOURCES recipe_test.c LINK ppn_app_recipe)
