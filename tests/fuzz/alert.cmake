ppn_fuzz(alert SOURCES alert.c LINK ppn_alert_json ppn_wire)
