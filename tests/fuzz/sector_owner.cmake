ppn_fuzz(sector_owner SOURCES sector_owner.c LINK ppn_sector_owner)
